// The scripts that keep running on machines.
import { execa } from 'execa';
import { describe, expect, it } from 'vitest';
import { nodeBalancer } from '../../../src/node/components/node-balancer.ts';
import { SCRIPTS_DIR } from '../../../src/node/paths.ts';
import { makeSpec } from '../../helpers/spec.ts';
import { SERVICES, textsOf, valuesOf } from './every-unit.ts';
import { fileOf, filesOn, machineOf } from './helpers.ts';

const UNCONFINED = [
  // They run only after a change.
  ...['flannel-cni.service', 'quorate-etcd-files.service'],
  // No cluster test shows them at work in a sandbox. The renewal would need CAP_SYS_CHROOT, for kubeadm --rootfs.
  ...['quorate-share-files.service', 'quorate-machine-metrics.service', 'quorate-renew-certificates.service'],
];

it('the other services that run a script have a sandbox, and all but the backup have a memory limit', () => {
  const lacking = (key: string) =>
    SERVICES.filter((service) => !UNCONFINED.includes(service)).filter((service) =>
      textsOf(service).some((text) => text.includes(`ExecStart=${SCRIPTS_DIR}/`) && valuesOf(text, key).length === 0),
    );
  expect(['NoNewPrivileges', 'CapabilityBoundingSet', 'MemoryMax'].map(lacking)).toEqual([
    [],
    [],
    ['quorate-backup.service'],
  ]);
});

describe('watch-node-balancer', () => {
  const spec = makeSpec({ overrides: { loadBalancer: { type: 'haproxy', nodeLocal: true } } });
  const script = fileOf(filesOn(spec, machineOf(spec, 'w1'), nodeBalancer), `${SCRIPTS_DIR}/watch-node-balancer`);
  const [OK, REFUSED, HUNG] = [0, 1, 124];

  it.each<[string, readonly number[], readonly number[]]>([
    ['kills after three checks that hang', [OK, HUNG, HUNG, HUNG, OK], [4]],
    ['gives the new process three checks too', [HUNG, HUNG, HUNG, HUNG, HUNG, HUNG], [3, 6]],
    ['spares one that responds in between', [HUNG, HUNG, OK, HUNG, HUNG], []],
    ['leaves a stopped one to systemd', [REFUSED, REFUSED, REFUSED, REFUSED], []],
  ])('%s', async (_what, checks, killedIn) => {
    const stubs = `round=0; checks='${checks.join(' ')} '
      sleep() { round=$((round + 1)); check=\${checks%% *}; checks=\${checks#* }; [ -n "$check" ]; }
      timeout() { return "$check"; }
      systemctl() { echo "$round: $*" >&2; }\n`;
    const { stderr } = await execa('sh', ['-c', stubs + script]);
    expect(stderr).toBe(
      killedIn.map((round) => `${round}: kill --signal=KILL quorate-node-balancer.service`).join('\n'),
    );
  });
});
