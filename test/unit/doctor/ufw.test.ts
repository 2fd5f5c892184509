import { describe, expect, it } from 'vitest';
import { distinctFixes, machineProblems } from '../../../src/doctor/machines/index.ts';
import { healthyCluster } from '../../helpers/observed.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';

const spec = makeSpec({ driver: 'ssh', workers: 1 });
const healthy = await healthyCluster(spec);

/** The shape of ufw's chains. */
const FRAME = `-P INPUT DROP
-P FORWARD DROP
-N in
-N route
-A INPUT -i lo -j ACCEPT
-A INPUT -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
-A INPUT -m conntrack --ctstate INVALID -j DROP
-A INPUT -p icmp -m icmp --icmp-type 8 -j ACCEPT
-A INPUT -j local
-A INPUT -j in
-A INPUT -m limit --limit 3/min -j LOG --log-prefix "[UFW BLOCK] "
-A FORWARD -j route
-A local -m addrtype --dst-type LOCAL -j RETURN
-A local -j DROP
-A in -p tcp -m tcp --dport 22 -j ACCEPT`.split('\n');

const TCP = 'in -p tcp -m multiport --dports 2379:2380,6443,10250 -j ACCEPT';
const PODS = ['in -s 10.42.0.0/16 -j ACCEPT', 'route -s 10.42.0.0/16 -j ACCEPT'];
const from = (...hosts: number[]) => hosts.map((host) => `in -s 10.88.0.${host}/32 -j ACCEPT`);

function problems(rules: readonly string[], joined: readonly string[] = []) {
  const ufwRules = [...FRAME, ...rules.map((rule) => `-A ${rule}`)];
  const machines = Object.entries(healthy.machines).map(([name, machine]) => {
    const facts = joined.includes(name) ? machine.facts : { ...machine.facts, cluster: undefined, files: {} };
    return [name, { ...machine, facts: { ...facts, ...(joined.includes(name) && { cluster: spec.name }) }, ufwRules }];
  });
  const found = machineProblems({ spec, observed: { ...healthy, machines: Object.fromEntries(machines) } });
  return found.filter(({ evidence }) => evidence.includes('ufw'));
}

describe('ufw', () => {
  it.each<[string, string[], string | undefined]>([
    ['only SSH', [], '6443/tcp, 2379/tcp, 2380/tcp, 10250/tcp, 8472/udp, VRRP'],
    ['the TCP ports of Kubernetes', [TCP], '8472/udp, VRRP'],
    ['VRRP to its multicast address', [TCP, 'in -p udp -j ACCEPT', 'in -d 224.0.0.18/32 -j ACCEPT'], 'VRRP'],
    ['VRRP by its number', [TCP, 'in -p 112 -j ACCEPT'], '8472/udp'],
    ['the machines but not the pods', ['in -s 10.88.0.0/24 -j ACCEPT'], '10250/tcp, 6443/tcp'],
    ['all after a rule that denies', ['in -p tcp -m tcp --dport 2380 -j REJECT', 'in -j ACCEPT'], '2380/tcp'],
    ['all but UDP', ['in ! -p udp -m comment --comment "-j DROP" -j ACCEPT'], '8472/udp'],
    ['a private network', ['in -s 10.0.0.0/8 -j ACCEPT'], undefined],
    ['an interface', ['in -i eth0 -j DROP', 'in -i wg0 -j ACCEPT'], undefined],
    ['a set of addresses', ['in -m set --match-set nodes src -j ACCEPT'], undefined],
  ])('that admits %s', (_what, rules, dropped) => {
    const found = problems(rules).find(({ id, machines }) => id === 'machine-reachability' && machines.includes('cp1'));
    expect(found?.evidence.split('ufw drops ')[1]).toBe(dropped);
  });

  it('gets one fix for all machines', () => {
    expect(distinctFixes(problems([]).filter(({ state }) => state === 'failed'))).toEqual([
      'on each of cp1, cp2, cp3, w1: for from in 10.42.0.0/16 10.88.0.11 10.88.0.12 10.88.0.13 10.88.0.21; ' +
        'do sudo ufw prepend allow from $from; done; sudo ufw route prepend allow from 10.42.0.0/16',
    ]);
  });

  it('must admit a new machine on the machines that have joined', () => {
    const failed = problems([...PODS, ...from(11, 12, 13)], ['cp1', 'cp2', 'cp3']).filter(
      (one) => one.state === 'failed',
    );
    expect(failed).toMatchObject([{ machines: ['cp1', 'cp2', 'cp3'], evidence: expect.stringContaining('from w1:') }]);
  });

  it('never blocks a change of machines that have all joined', () => {
    expect(new Set(problems([], ['cp1', 'cp2', 'cp3', 'w1']).map(({ state }) => state))).toEqual(new Set(['warning']));
  });

  it('causes a warning until some client is admitted', () => {
    const closed = [...PODS, ...from(11, 12, 13, 21)];
    expect(problems(closed).map(({ state, fix }) => `${state} ${fix}`)).toEqual([
      'warning on each of cp1, cp2, cp3: sudo ufw allow 6443/tcp',
      'warning on each of cp1, cp2, cp3, w1: sudo ufw route allow to 10.42.0.0/16',
    ]);
    expect(problems([...closed, ...from(99), 'route -s 192.0.2.0/24 -j ACCEPT'])).toEqual([]);
  });
});
