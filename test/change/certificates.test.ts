// Certificates: listed as they are served, renewed under load, renewed by the machines themselves, and checked.
import { afterAll, describe, expect, it } from 'vitest';
import { CLUSTER_FILE, CONTROL_PLANES, json, mustOnMachine, onCluster, quorate } from '../support/cli.ts';
import { useSharedCluster } from '../support/health.ts';
import { expectOneAfterAnother, lastRun, stepsOf } from '../support/journal.ts';
import { underLoad } from '../support/load.ts';
import { until } from '../support/wait.ts';

useSharedCluster();

interface Certificate {
  readonly machine: string;
  readonly name: string;
  readonly kind: string;
  readonly fingerprint: string;
  readonly served: readonly { readonly state: string; readonly fingerprint?: string }[];
}

const list = async () => (await json<{ certificates: Certificate[] }>('certs', 'list')).certificates;
const leaves = (all: readonly Certificate[]) =>
  new Map(all.filter(({ kind }) => kind === 'leaf').map((row) => [`${row.machine} ${row.name}`, row.fingerprint]));

const DROP_IN = '/etc/systemd/system/quorate-renew-certificates.service.d';
afterAll(() => mustOnMachine('cp2', `rm -rf ${DROP_IN}; systemctl daemon-reload`));

describe('certs list', () => {
  it('shows every certificate, and every port presents the one on the disk', async () => {
    const all = await list();
    const ofPlane = [
      'ca',
      'etcd-ca',
      'apiserver',
      'etcd-server',
      'etcd-peer',
      'admin.conf',
      'kubelet-client',
      'kubelet-server',
    ];
    expect(all.filter(({ machine }) => machine === 'cp1').map(({ name }) => name)).toEqual(
      expect.arrayContaining(ofPlane),
    );
    const served = all.flatMap((row) => row.served.map((port) => ({ ...port, file: row.fingerprint })));
    expect(served.length).toBeGreaterThan(8);
    for (const { fingerprint, file } of served) expect(fingerprint).toBe(file);
  });
});

describe('certs renew', () => {
  it('replaces every leaf, on the disk and as it is served, one machine after the other, and clients go on', async () => {
    const before = leaves(await list());
    await underLoad('certs-renew', async () => void (await onCluster('certs', 'renew', '--yes')));
    const renewed = stepsOf(await lastRun(), 'renew');
    expect(renewed.map(({ machine }) => machine)).toEqual(expect.arrayContaining([...CONTROL_PLANES]));
    expectOneAfterAnother(renewed);
    const rows = await list();
    const after = leaves(rows);
    expect([...after.keys()]).toEqual([...before.keys()]);
    expect([...after].filter(([key, fingerprint]) => before.get(key) === fingerprint)).toEqual([]);
    expect(rows.flatMap(({ served }) => served).filter(({ state }) => state !== 'same')).toEqual([]);
    expect(await onCluster('certs', 'check')).toContain('are valid');
  });
});

describe('a machine on its own', () => {
  it('renews its certificates by its timer, and records it', async () => {
    const before = leaves(await list());
    await mustOnMachine(
      'cp2',
      `mkdir -p ${DROP_IN} && printf '[Service]\\nEnvironment=RENEW_BELOW_DAYS=400\\n' > ${DROP_IN}/soon.conf && systemctl daemon-reload && systemctl start quorate-renew-certificates`,
    );
    const state = JSON.parse(await mustOnMachine('cp2', 'cat /var/lib/quorate/renewal/state.json')) as {
      outcome: string;
      renewed: string[];
    };
    expect(state.outcome).toBe('ok');
    expect(state.renewed).toContain('apiserver');
    const after = leaves(await list());
    const changed = [...after].filter(([key, fingerprint]) => before.get(key) !== fingerprint).map(([key]) => key);
    expect(changed.every((key) => key.startsWith('cp2 '))).toBe(true);
    expect(changed).toHaveLength(state.renewed.length);
    await until('every port presents its new certificate', async () =>
      (await quorate(['certs', 'check', '-f', CLUSTER_FILE])).exitCode === 0 ? true : undefined,
    );
  });
});

describe('certs check', () => {
  it('finds a port that presents another certificate than the one on the disk', async () => {
    // API server and etcd reload their files; a kubelet keeps what it has in memory.
    const path = '/var/lib/kubelet/pki/kubelet-server-current.pem';
    const real = (await mustOnMachine('cp1', `readlink -f ${path}`)).trim();
    await mustOnMachine(
      'cp1',
      `cp -p ${real} /root/kubelet-server.pem && cat /etc/kubernetes/pki/etcd/peer.crt > ${real}`,
    );
    try {
      const run = await quorate(['certs', 'check', '-f', CLUSTER_FILE]);
      expect(run.exitCode).toBe(7);
      expect(run.stdout).toContain(`kubelet of cp1 serves a certificate other than ${path}`);
    } finally {
      await mustOnMachine('cp1', `mv /root/kubelet-server.pem ${real}`);
    }
    expect(await onCluster('certs', 'check')).toContain('are valid');
  });
});
