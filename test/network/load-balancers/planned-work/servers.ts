// Three etcd members, API servers and HAProxy as plain processes. They end with the namespace that this runs in.
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { openSync, readFileSync } from 'node:fs';
import { createSecureContext } from 'node:tls';
import { send } from '../../../../bench/api.ts';
import { returnToBalancers, takeOutOfBalancers } from '../../../../src/change/load-balancers/balancer-rotation.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { runCommand } from '../../../../src/core/processes/command.ts';
import { apiClient } from '../../../../src/drills/probes/api.ts';
import type { Client } from '../../../../src/drills/probes/operation.ts';
import type { Fleet } from '../../../../src/machines/fleet.ts';
import { apiServerExtraFlags } from '../../../../src/node/control-plane/kube-apiserver.ts';
import { flagArguments } from '../../../../src/node/control-plane/static-pod.ts';
import { HAPROXY_CONFIG_PATH, HAPROXY_STATS_SOCKET } from '../../../../src/node/paths.ts';
import { certificatePath, keyPath } from '../../../../src/pki/names.ts';
import { demoSpec } from '../../../../src/spec/init.ts';
import { controlPlanes, type MachineSpec } from '../../../../src/spec/types.ts';
import { until } from '../../../support/wait.ts';

export const SPEC = demoSpec({ subnet: '10.88.0.0/24' });
export const PLANES = controlPlanes(SPEC) as readonly [MachineSpec, MachineSpec, MachineSpec];
const [CA, CERTIFICATE, KEY] = [certificatePath('ca'), certificatePath('apiserver'), keyPath('apiserver')];

function start(name: string, program: string, args: readonly string[]): ChildProcess {
  const log = openSync(`/tmp/${name}.log`, 'a');
  return spawn(program, args, { stdio: ['ignore', log, log] });
}

/** The API servers' certificate is also that of their administrator. */
export function clientOf(connection: 'new' | 'reused', host: string = SPEC.endpoint.host): Client {
  const [ca, cert, key] = [CA, CERTIFICATE, KEY].map((path) => readFileSync(path));
  return apiClient(createSecureContext({ ca, cert, key }), host, SPEC.endpoint.port, connection);
}

export const USER_PATH = '/etc/kubernetes/user.pem';

/** A client that is not in system:masters, and so needs RBAC. */
export function userOf(host: string): Client {
  const pem = readFileSync(USER_PATH);
  return apiClient(createSecureContext({ ca: readFileSync(CA), cert: pem, key: pem }), host, SPEC.endpoint.port, 'new');
}

export function startEtcdAndHaproxy(): void {
  for (const address of [SPEC.endpoint.host, ...PLANES.map((machine) => machine.address)])
    execFileSync('ip', ['address', 'replace', `${address}/24`, 'dev', 'eth0']);
  for (const { name, address } of PLANES) {
    const flags = {
      name,
      'data-dir': `/var/tmp/${name}`,
      'listen-client-urls': `http://${address}:2379`,
      'advertise-client-urls': `http://${address}:2379`,
      'listen-peer-urls': `http://${address}:2380`,
      'initial-advertise-peer-urls': `http://${address}:2380`,
      'initial-cluster': PLANES.map((one) => `${one.name}=http://${one.address}:2380`).join(','),
    };
    start(`etcd-${name}`, 'etcd', flagArguments(flags));
  }
  start('haproxy', 'haproxy', ['-f', HAPROXY_CONFIG_PATH]);
}

/** With quorate's flags for a shutdown, but a shorter delay. */
export async function spawnApiServer(
  { name, address }: MachineSpec,
  ...more: readonly string[]
): Promise<ChildProcess> {
  const ours = Object.entries(apiServerExtraFlags(SPEC)).filter(([flag]) => /^(shutdown|goaway)-/.test(flag));
  const flags = {
    ...Object.fromEntries(ours),
    'shutdown-delay-duration': '1s',
    'bind-address': address,
    'advertise-address': address,
    'etcd-servers': `http://${address}:2379`,
    'client-ca-file': CA,
    'tls-cert-file': CERTIFICATE,
    'tls-private-key-file': KEY,
    'service-account-issuer': 'https://kubernetes.default.svc',
    'service-account-key-file': KEY,
    'service-account-signing-key-file': KEY,
    'authorization-mode': 'Node',
  };
  await until('etcd has a leader', async () => (await readMembers()).find(({ leads }) => leads));
  return start(`kube-apiserver-${name}`, 'kube-apiserver', [...flagArguments(flags), ...more]);
}

/** Returns when HAProxy uses it. */
export async function startApiServer(machine: MachineSpec, ...more: readonly string[]): Promise<ChildProcess> {
  const { name, address } = machine;
  const server = await spawnApiServer(machine, ...more);
  await until(`${name} is ready`, () => send(clientOf('new', address), { method: 'GET', path: '/readyz' }));
  await returnToBalancers(silentContext(), { fleet: FLEET }, name);
  // A check that a busy host misses would close the connections.
  execFileSync('socat', ['stdio', HAPROXY_STATS_SOCKET], {
    input: `set server kube-apiserver/${name} health up; disable health kube-apiserver/${name}\n`,
  });
  return server;
}

/** All machines are this namespace. */
const FLEET = { spec: SPEC, machine: (name: string) => ({ name, exec: runCommand }) } as unknown as Fleet;

export const drain = ({ name }: MachineSpec): Promise<void> =>
  takeOutOfBalancers(silentContext(), { fleet: FLEET }, name);

async function maintenance(address: string, call: string, body: object = {}): Promise<unknown> {
  const url = `http://${address}:2379/v3/maintenance/${call}`;
  return (await fetch(url, { method: 'POST', body: JSON.stringify(body) })).json();
}

function readMembers(): Promise<readonly { address: string; id: string; leads: boolean }[]> {
  return Promise.all(
    PLANES.map(async ({ address }) => {
      const status = (await maintenance(address, 'status')) as { header: { member_id: string }; leader?: string };
      return { address, id: status.header.member_id, leads: status.leader === status.header.member_id };
    }),
  );
}

/** The call of `etcdctl move-leader`, to the next member. */
export async function transferLeadership(): Promise<void> {
  await until('the next member leads', async () => {
    const members = await readMembers();
    const index = members.findIndex(({ leads }) => leads);
    const [leader, heir] = [members[index], members[(index + 1) % members.length]];
    if (leader === undefined) return undefined;
    await maintenance(leader.address, 'transfer-leadership', { targetID: heir?.id });
    return (await readMembers()).find(({ id, leads }) => leads && id === heir?.id);
  });
}
