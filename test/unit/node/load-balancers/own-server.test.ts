// Control planes that prefer their own API server to an external load balancer.
import { spawnSync } from 'node:child_process';
import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { balancerSteps } from '../../../../src/change/load-balancers/load-balancers.ts';
import { localApiServerRouting } from '../../../../src/node/load-balancers/own-server.ts';
import type { ClusterSpec } from '../../../../src/spec/types.ts';
import { hasProgram } from '../../../helpers/machines/programs.ts';
import { healthyCluster } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { useDirectory } from '../../../helpers/system/directory.ts';
import { fileOf, filesOn, machineOf } from '../helpers.ts';

const ENDPOINT = { host: 'api.example.com', port: 443, authority: '', url: '' };
const loadBalancer = { type: 'external', preferLocal: true } as const;
const preferring = makeSpec({ overrides: { endpoint: ENDPOINT, loadBalancer } });
const plain = makeSpec({ overrides: { endpoint: ENDPOINT, loadBalancer: { type: 'external' } } });

const NETWORK = `ip link set lo up
ip link add eth0 type veth peer name switch
ip link set switch up
ip address add 10.88.0.11/24 dev eth0
ip link set eth0 up
ip route add default via 10.88.0.1
`;

describe('the redirect to the local API server', () => {
  it('is for control planes of clusters that ask for it', () => {
    const paths = (spec: ClusterSpec, name: string) =>
      filesOn(spec, machineOf(spec, name), localApiServerRouting).length;
    expect([paths(preferring, 'cp1'), paths(preferring, 'w1'), paths(plain, 'cp1')]).toEqual([3, 0, 0]);
  });

  it('is part of a change, and goes when it is no longer wanted', async () => {
    const planned = async (seen: ClusterSpec, wanted: ClusterSpec) =>
      balancerSteps(wanted, await healthyCluster(seen), machineOf(wanted, 'cp1')).map(({ id }) => id);
    expect(await planned(plain, plain)).toEqual([]);
    expect(await planned(preferring, preferring)).toEqual([]);
    expect(await planned(plain, preferring)).toEqual(['cp1/own-server']);
    expect(await planned(preferring, plain)).toEqual(['cp1/own-server']);
  });
});

describe('prefer-own-server', () => {
  const script = fileOf(
    filesOn(preferring, machineOf(preferring, 'cp1'), localApiServerRouting),
    '/usr/local/lib/quorate/prefer-own-server',
  );
  const dir = useDirectory();

  function program(name: string, text: string): void {
    writeFileSync(join(dir, name), `#!/bin/sh\n${text}\n`);
    chmodSync(join(dir, name), 0o755);
  }

  /** What nft is given. Each round: whether the API server is ready, and what the name server says. */
  function rulesAfter(rounds: readonly (readonly [isReady: boolean, ...addresses: string[]])[]): string[] {
    const line = (address: string) => `${address} STREAM api.example.com\n${address} DGRAM\n`;
    rounds.forEach(([isReady, ...addresses], index) => {
      writeFileSync(join(dir, `ready-${index}`), isReady ? '0' : '22');
      writeFileSync(join(dir, `names-${index}`), addresses.map(line).join(''));
    });
    writeFileSync(join(dir, 'round'), '0');
    writeFileSync(join(dir, 'rules'), '');
    program('curl', `echo "$*" >${dir}/asked; exit "$(cat ${dir}/ready-$(cat ${dir}/round))"`);
    program('getent', `[ "$*" = 'ahostsv4 api.example.com' ] && cat ${dir}/names-$(cat ${dir}/round)`);
    program('nft', `{ cat; echo end; } >>${dir}/rules`);
    program(
      'sleep',
      `n=$(($(cat ${dir}/round) + 1)); echo $n >${dir}/round; [ $n -lt ${rounds.length} ] || kill $PPID`,
    );
    writeFileSync(join(dir, 'script'), script);
    const { stderr } = spawnSync('sh', [join(dir, 'script')], {
      encoding: 'utf8',
      env: { PATH: `${dir}:${process.env.PATH}`, LANG: 'en_US.UTF-8' },
    });
    expect(stderr).toBe('');
    const given = readFileSync(join(dir, 'rules'), 'utf8').split('end\n').slice(0, -1);
    return given.map((text) => {
      const rules = text.split('\n').flatMap((each) => /^ {4}(ip .*)/.exec(each)?.[1] ?? []);
      // Programs of the machine, and pods on it.
      expect(rules.length === 0 || (rules.length === 2 && rules[0] === rules[1])).toBe(true);
      return rules[0] ?? 'none';
    });
  }

  const to = (addresses: string) => `ip daddr { ${addresses} } tcp dport 443 dnat to 10.88.0.11:6443`;

  it('redirects to the API server of the machine only while that one is ready', () => {
    const rounds = [
      [false, '192.0.2.1'],
      [true, '192.0.2.1'],
      [true, '192.0.2.1'],
      [false, '192.0.2.1'],
    ] as const;
    expect(rulesAfter(rounds)).toEqual([to('192.0.2.1'), 'none']);
    expect(readFileSync(join(dir, 'asked'), 'utf8')).toContain(
      '--cacert /etc/kubernetes/pki/ca.crt https://10.88.0.11:6443/readyz',
    );
  });

  it('keeps addresses that differ only in their dots', () => {
    expect(rulesAfter([[true, '10.0.11.1', '10.0.1.11']])).toEqual([to('10.0.1.11,10.0.11.1')]);
  });

  it("follows the load balancer's name, and keeps its addresses while no name server answers", () => {
    const both = [true, '192.0.2.2', '192.0.2.1'] as const;
    expect(rulesAfter([both, [true, '192.0.2.1', '192.0.2.2'], [true], [true, '192.0.2.3']])).toEqual([
      to('192.0.2.1,192.0.2.2'),
      to('192.0.2.3'),
    ]);
  });

  const user = process.getuid?.() === 0 ? [] : ['--map-root-user'];
  /** Runs in a network of its own, whose only machine is cp1. */
  const onMachine = (text: string) =>
    spawnSync('unshare', [...user, '--net', 'sh', '-c', `set -e\n${NETWORK}${text}`], {
      encoding: 'utf8',
      env: { PATH: `${dir}:${process.env.PATH}` },
    });

  it('makes the kernel connect there (skipped without iproute2, nft and socat)', ({ skip }) => {
    if (!['ip', 'nft', 'socat'].every(hasProgram) || onMachine('true').status !== 0) skip();
    program('curl', 'exit 0');
    program('getent', 'echo 192.0.2.1 STREAM');
    program('sleep', 'kill $PPID');
    writeFileSync(join(dir, 'script'), script);
    const { stdout, stderr } = onMachine(`sh ${dir}/script || true
socat -u SYSTEM:'echo cp1' TCP-LISTEN:6443,bind=10.88.0.11 & listener=$!
timeout 60 socat -u TCP:192.0.2.1:443,retry=500,interval=0.1 STDOUT
wait $listener`);
    expect([stdout, stderr.replace(/.*(Connection refused|Terminated)\n/g, '')]).toEqual(['cp1\n', '']);
  });
});
