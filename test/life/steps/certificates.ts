// Certificates are renewed by the operator, and by a machine's own timer.
import { expect } from 'vitest';
import { expectOneAfterAnother, lastRun, stepsOf } from '../../support/checks/journal.ts';
import { ADDRESSES, CLUSTER_FILE, CONTROL_PLANES, json, mustOnMachine, onCluster, quorate } from '../../support/cli.ts';
import { kubectl } from '../../support/kubectl.ts';
import { until } from '../../support/wait.ts';
import type { Step } from '../step.ts';

interface Certificate {
  readonly machine: string;
  readonly name: string;
  readonly kind: string;
  readonly fingerprint: string;
  readonly served: readonly { readonly fingerprint?: string }[];
}

const OF_CONTROL_PLANE = 'ca etcd-ca apiserver etcd-server etcd-peer admin.conf kubelet-client kubelet-server'.split(
  ' ',
);
const DROP_IN = '/run/systemd/system/quorate-renew-certificates.service.d';
const RENEW_AT_ONCE = `mkdir -p ${DROP_IN} && printf '[Service]\\nEnvironment=RENEW_BELOW_DAYS=400\\n' > ${DROP_IN}/soon.conf
systemctl daemon-reload && systemctl start quorate-renew-certificates && rm -r ${DROP_IN} && systemctl daemon-reload`;

/** Fingerprints by machine and name. Fails unless each port presents the certificate that is on the disk. */
export async function leaves(): Promise<ReadonlyMap<string, string>> {
  const { certificates: all } = await json<{ certificates: readonly Certificate[] }>('certs', 'list');
  const served = all.flatMap((row) => row.served.map((port) => [port.fingerprint, row.fingerprint]));
  expect(served.length).toBeGreaterThan(8);
  expect(served.filter(([presented, stored]) => presented !== stored)).toEqual([]);
  const names = all.filter(({ machine }) => machine === 'cp1').map(({ name }) => name);
  expect(names).toEqual(expect.arrayContaining(OF_CONTROL_PLANE));
  const rows = all.filter(({ kind }) => kind === 'leaf');
  return new Map(rows.map(({ machine, name, fingerprint }) => [`${machine} ${name}`, fingerprint]));
}

export const changedLeaves = (
  before: ReadonlyMap<string, string>,
  after: ReadonlyMap<string, string>,
): readonly string[] => [...after].filter(([key, fingerprint]) => before.get(key) !== fingerprint).map(([key]) => key);

/** API server and etcd reload their files, but a kubelet keeps what it has in memory. */
async function expectStalePortFound(): Promise<void> {
  const path = '/var/lib/kubelet/pki/kubelet-server-current.pem';
  await mustOnMachine('cp1', `cp -pL ${path} /root/saved.pem && cat /etc/kubernetes/pki/etcd/peer.crt > ${path}`);
  const { exitCode, stdout } = await quorate(['certs', 'check', '-f', CLUSTER_FILE]);
  await mustOnMachine('cp1', `mv /root/saved.pem "$(readlink -f ${path})"`);
  expect(exitCode).toBe(7);
  expect(stdout).toContain(`kubelet of cp1 serves a certificate other than ${path}`);
}

/** Without WebSockets, because kubectl repeats a request that fails with them. */
async function expectFirstExecServed(...planes: readonly (typeof CONTROL_PLANES)[number][]): Promise<void> {
  for (const name of planes) {
    const exec = [`--server=https://${ADDRESSES[name]}:6443`, 'exec', 'daemonset/client', '--', 'echo', name];
    expect(await kubectl(exec, { env: { KUBECTL_REMOTE_COMMAND_WEBSOCKETS: 'false' } })).toBe(name);
  }
}

export const certificates: Step = {
  name: 'certificates',
  title: 'every leaf is renewed, on the disk and as it is served',
  run: async () => {
    const first = await leaves();
    // An API server closes no connection for the first certificate that it uses.
    await expectFirstExecServed(...CONTROL_PLANES);
    await onCluster('certs', 'renew', '--yes');
    const renewed = stepsOf(await lastRun(), 'renew');
    expect(renewed.map(({ machine }) => machine)).toEqual(expect.arrayContaining([...CONTROL_PLANES]));
    expectOneAfterAnother(renewed);
    await expectFirstExecServed(...CONTROL_PLANES);
    const second = await leaves();
    expect(changedLeaves(first, second)).toEqual([...first.keys()]);

    await mustOnMachine('cp2', RENEW_AT_ONCE);
    const state = JSON.parse(await mustOnMachine('cp2', 'cat /var/lib/quorate/renewal/state.json'));
    expect(state).toMatchObject({ outcome: 'ok', renewed: expect.arrayContaining(['apiserver']) });
    await expectFirstExecServed('cp2');
    const byTimer = changedLeaves(
      second,
      await until('every port presents its new certificate', leaves, { everyMs: 3_000 }),
    );
    expect(byTimer.map((key) => key.split(' ')[0])).toEqual(state.renewed.map(() => 'cp2'));

    await expectStalePortFound();
    expect(await onCluster('certs', 'check')).toContain('are valid');
  },
};
