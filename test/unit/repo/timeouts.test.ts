// Every timeout follows the time factor (src/core/time/time-factor.ts). These tests find the usual ways around it.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { ROOT, type SourceFile, sourcesBelow } from './sources.ts';

/** The start of a path, and why the times there are not scaled. */
type Exceptions = Readonly<Record<string, string>>;

const SCRIPTS: readonly SourceFile[] = readdirSync(join(ROOT, 'src'), { recursive: true, encoding: 'utf8' })
  .filter((name) => /\.(sh|pl)$/.test(name))
  .map((name) => ({ path: `src/${name}`, text: readFileSync(join(ROOT, 'src', name), 'utf8') }));
const CODE = sourcesBelow('src').filter(({ path }) => !/^src\/(dashboard\/ui|artifacts)\//.test(path));

const IS_COMMENT = /^\s*(#|\/\/|\/?\*)/;
const IS_SCALED = /\bscaled\w*\(/;

/** Lines that match without an exception, and exceptions without such a line. */
function check(files: readonly SourceFile[], pattern: RegExp, exceptions: Exceptions): readonly string[] {
  const found = files.flatMap(({ path, text }) =>
    text
      .split('\n')
      .flatMap((line, index) =>
        pattern.test(line) && !IS_COMMENT.test(line) && !IS_SCALED.test(line)
          ? [`${path}:${index + 1}: ${line.trim()}`]
          : [],
      ),
  );
  const starts = Object.keys(exceptions);
  return [
    ...found.filter((line) => !starts.some((start) => line.startsWith(start))),
    ...starts
      .filter((start) => !found.some((line) => line.startsWith(start)))
      .map((start) => `unused exception: ${start}`),
  ];
}

const IN_SHELL =
  /\btimeout (-\S+ )*[1-9]|(--max-time|curl .*-m|--(con|connect-)?timeout|flock -w)[ ',]+\d|timeout=\d|\$\(seq \d+\)|(tries|waited) -(lt|ge) \d\d/i;

describe('timeouts follow the time factor', () => {
  it('in abort signals and sockets', () => {
    expect(
      check(CODE, /AbortSignal\.timeout\(|\.setTimeout\(/, { 'src/machines/cri.ts': 'scaled in another line' }),
    ).toEqual([]);
  });

  it('in deadlines that code compares with the clock', () => {
    const now = String.raw`(Date|performance)\.now\(\)`;
    expect(
      check(CODE, new RegExp(String.raw`${now} \+ |${now} - [^,;]* [<>]=? `), {
        'src/certificates/await-renewed.ts': 'the age of a lease',
        'src/fence-watcher/situation.ts': 'bootTime, which the user sets',
        'src/fence-watcher/watch.ts': 'a pause between two checks',
        'src/change/recovery/rewind/runtime-pods.ts': "a pod's grace period",
        'src/cluster/health/await-healthy.ts': 'the interval between full checks',
        'src/cluster/cilium/hubble/observe.ts': 'when to report the state of a stream',
        'src/cluster/kube/access/tokens.ts': 'the lifetime of a token',
        'src/doctor/host/disk-latency.ts': 'the duration of a measurement',
        'src/dashboard/monitor/assessment.ts': 'a pause, not a timeout',
        'src/machines/ssh/connection.ts': 'when to check a connection again',
        'src/cli/waits/stalled-waits.ts': 'a multiple of a scaled time',
        'src/drills/probes/etcd.ts': 'a pause',
        'src/machines/ssh/login.ts': 'how long a fallback is remembered',
      }),
    ).toEqual([]);
  });

  it('in timers', () => {
    expect(
      check(CODE, /(?<![.\w])setTimeout\(/, {
        'src/change/recovery/rewind/runtime-pods.ts': "a pod's grace period",
        'src/cli/commands/machine/logs.ts': 'a pause',
        'src/cli/session.ts': 'the user typed --timeout',
        'src/cluster/kube/api-route.ts': 'a pause',
        'src/core/network/http2-connection.ts': 'its caller scales the time',
        'src/core/processes/child.ts': 'its callers scale the deadline',
        'src/machines/session.ts': 'scaled in another line',
        'src/core/time/time-factor.ts': 'scaled in another line',
        'src/core/files/scratch.ts': 'a pause',
        'src/dashboard/monitor/': 'pauses',
        'src/dashboard/server/event-stream.ts': 'a pause',
        'src/drills/history/recorder.ts': 'a pause',
        'src/drills/probes/': 'drills judge outages by them',
        'src/cli/waits/stalled-waits.ts': 'its times are scaled where they begin',
        'src/core/time/probe-limit.ts': 'gets the rest of a scaled deadline',
        'src/drills/watched/probes.ts': 'drills measure outages by them',
      }),
    ).toEqual([]);
  });

  it('in scripts', () => {
    expect(
      check(SCRIPTS, IN_SHELL, {
        'src/drills/faults/scripts/api-flood.sh': 'part of the load',
        'src/drills/probes/ask.sh': 'drills judge outages by it',
        'src/node/network/await-flannel.sh': 'ends before the timeout of the kubelet, which tries again',
        'src/node/addons/metallb/await-service.sh': 'one attempt of many, whose total time is scaled',
        'src/node/load-balancers/check-nginx.sh': 'failover',
        'src/node/load-balancers/prefer-own-server.sh': 'failover',
      }),
    ).toEqual([]);
  });

  it('in arguments of other programs', () => {
    expect(
      check(CODE, IN_SHELL, {
        'src/backup/scratch-cluster.ts': 'runScratchEtcdctl scales it',
        'src/cli/commands/': 'examples',
        'src/doctor/host/networks.ts': 'the duration of a measurement',
        'src/drills/probes/etcd.ts': 'etcdctl() scales it',
        'src/node/addons/': "upstream's settings",
        'src/node/load-balancers/nginx.ts': 'failover',
        'src/node/jobs/etcd-keys.ts': 'ten minutes for one page of keys',
        'src/node/load-balancers/keepalived.ts': 'how long a boot waits; systemd tries again',
      }),
    ).toEqual([]);
  });
});
