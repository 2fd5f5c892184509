// One roll gives a running cluster settings for all components, names, labels, taints and the limits of new clusters.
// It begins with listeners as earlier versions set them, and with pods that the new Pod Security level refuses.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Document } from 'yaml';
import type { PlanReport } from '../../src/change/engine/plan.ts';
import type { V1Node } from '../../src/cluster/kube/api-types.ts';
import { ADMIN, PKI } from '../manual/requirements/command.ts';
import { AGNHOST, loadAgnhost } from '../support/applications/image.ts';
import { expectError } from '../support/checks/errors.ts';
import { expectHealthy, untilStatus } from '../support/checks/health.ts';
import { expectOneAfterAnother, lastRun, stepsOf } from '../support/checks/journal.ts';
import { LIMITS, NO_LIMITS } from '../support/checks/limits.ts';
import { servedNames } from '../support/checks/served-names.ts';
import { expectSettings, withSettings } from '../support/checks/settings.ts';
import {
  ADDRESSES,
  CLUSTER_FILE,
  CONTROL_PLANES,
  json,
  mustOnMachine,
  mustRun,
  onCluster,
  onMachine,
  quorate,
  WORKERS,
} from '../support/cli.ts';
import { underLoad } from '../support/clients/load.ts';
import { losePermanently } from '../support/faults/loss.ts';
import { apply, get, kubectl, type List } from '../support/kubectl.ts';
import { variant } from '../support/variant.ts';

const METRICS = { 'kube-controller-manager': 10257, 'kube-scheduler': 10259 } as const;
/** All addresses, and no other program at the same port. */
const FORMER = { extraArgs: { 'bind-address': '0.0.0.0', 'permit-port-sharing': false } };

const asFormer = (document: Document) => {
  for (const [name, value] of Object.entries(NO_LIMITS)) document.setIn(['spec', name], document.createNode(value));
  for (const name of ['controllerManager', 'scheduler']) document.setIn(['spec', name], document.createNode(FORMER));
};

const withEverything = (document: Document) => {
  withSettings(document);
  document.setIn(['spec', 'certSANs'], ['localhost', '127.0.0.1', 'api.example.org']);
  document.setIn(['spec', 'machines', 3, 'labels'], { disk: 'ssd' });
  document.setIn(['spec', 'machines', 3, 'taints'], [{ key: 'dedicated', value: 'db', effect: 'NoSchedule' }]);
};

let file: string;
const up = () => mustRun(['up', '--yes', '-f', file]);

beforeAll(async () => {
  file = await variant(asFormer);
  await mustRun(['down', '--yes', '-f', file]);
  await up();
  await loadAgnhost();
  await apply(workload('plain', {}), workload('on-host', { hostNetwork: true }));
  for (const name of ['plain', 'on-host']) await kubectl(['rollout', 'status', `deployment/${name}`, '--timeout=10m']);
});

afterAll(() => mustRun(['down', '--yes', '-f', file]));

describe('the limits of new clusters', () => {
  it('are advised, and a plan names the pods that they refuse', async () => {
    expect((await mustRun(['plan', '-f', file])).stdout).toContain('no Pod Security level');
    file = CLUSTER_FILE;
    const { stdout } = await mustRun(['plan', '-f', file, '-o', 'json']);
    const { phases } = JSON.parse(stdout) as PlanReport;
    const warnings = new Set(phases.flatMap(({ steps }) => steps.flatMap((step) => step.warnings ?? [])));
    expect([...warnings]).toEqual([expect.stringMatching(/default: on-host-\S+: host namespaces/)]);
    expect([...warnings].join()).not.toContain('plain-');
    expect(await levelsOfNamespaces()).not.toContain('baseline');
  });

  it('reach one control plane after the other with all other settings, and each component restarts once', async () => {
    await kubectl(['label', 'node', 'w1', 'owner=somebody']);
    file = await variant(withEverything);
    const before = await starts();
    await underLoad('settings', async () => {
      expect((await up()).stderr).toMatch(/default: on-host-\S+: host namespaces/);
    });
    const rolled = stepsOf(await lastRun(), 'roll').filter(({ machine = '' }) => machine.startsWith('cp'));
    expect(rolled.map(({ machine }) => machine).sort()).toEqual([...CONTROL_PLANES]);
    expectOneAfterAnother(rolled);
    const after = await starts();
    for (const [pod, containers] of Object.entries(after)) {
      const fresh = containers.filter((id) => !before[pod]?.includes(id));
      expect(fresh.length, `containers that ${pod} has started`).toBeLessThanOrEqual(1);
    }
    expect(JSON.parse((await mustRun(['up', '--yes', '-o', 'json', '-f', file])).stdout)).toMatchObject({ changes: 0 });
    await expectHealthy(file);
  });

  it('leave running pods alone, and refuse new ones', async () => {
    expect(await runningPods()).toEqual(['on-host', 'plain']);
    await expect(apply(pod('late', { hostNetwork: true }))).rejects.toThrow(/violates PodSecurity "baseline:latest"/);
    await apply(pod('own-label', {}));
    await kubectl(['wait', 'pod/own-label', '--for=condition=Ready', '--timeout=10m']);
    for (const name of WORKERS) {
      const { kubeletconfig } = JSON.parse(await kubectl(['get', '--raw', `/api/v1/nodes/${name}/proxy/configz`]));
      expect(kubeletconfig).toMatchObject(LIMITS.kubelet);
    }
    const { spec } = await get<{ spec: { nodeName: string } }>('pod', 'own-label');
    // 2: by a filter (proc(5)).
    const newest = 'grep ^Seccomp: /proc/$(pgrep -n -x agnhost)/status';
    expect((await mustOnMachine(spec.nodeName, newest)).trim()).toMatch(/^Seccomp:\s+2$/);
  });
});

describe('the same roll', () => {
  it('has put the settings of all components in force', () => expectSettings(file));

  it('has added names to the certificates, and labels and taints to a node', async () => {
    for (const name of CONTROL_PLANES) expect(await servedNames(ADDRESSES[name])).toContain('DNS:api.example.org');
    expect(await get('node', 'w1')).toMatchObject({
      metadata: { labels: { disk: 'ssd', owner: 'somebody' } },
      spec: { taints: [{ key: 'dedicated', effect: 'NoSchedule' }] },
    });
  });
});

describe('metrics of controller manager and scheduler', () => {
  it.each(Object.entries(METRICS))('of %s are read at the address of each machine', async (program, port) => {
    for (const name of CONTROL_PLANES) {
      const listening = await mustOnMachine(name, `ss -Hltnp 'sport = :${port}'`);
      expect(listening).toContain(`${ADDRESSES[name]}:${port}`);
      expect(listening).toMatch(new RegExp(`127\\.0\\.0\\.1:${port} .*"${program.slice(0, 15)}"`));
      expect(listening).not.toContain(`*:${port}`);
      const url = `https://${ADDRESSES[name]}:${port}/metrics`;
      const other = name === 'cp1' ? 'cp2' : 'cp1';
      const read = await mustOnMachine(other, `curl -sk ${ADMIN} ${url} | grep -am1 ^leader_election_master_status`);
      expect(read).toContain('leader_election_master_status');
      const code = await mustOnMachine(other, `curl -sk -o /dev/null -w '%{http_code}' ${url}`);
      expect(['401', '403']).toContain(code.trim());
    }
  });
});

describe('TLS', () => {
  it.each([2379, 6443, 10250, 10257, 10259])('at port %i takes AES-GCM, and no older cipher', async (port) => {
    // etcd ends the handshake without a certificate of its authority.
    const identity = `-cert ${PKI}/healthcheck-client.crt -key ${PKI}/healthcheck-client.key`;
    const target = `-connect ${ADDRESSES.cp1}:${port} </dev/null 2>&1`;
    const answer = (cipher: string) =>
      onMachine('cp1', `openssl s_client -tls1_2 -cipher ${cipher} ${identity} ${target}`);
    const ciphers = ['ECDHE-RSA-AES128-GCM-SHA256', 'ECDHE-ECDSA-AES128-GCM-SHA256'];
    expect((await answer(ciphers.join(':'))).stdout).toMatch(/Cipher is ECDHE-(RSA|ECDSA)-AES128-GCM-SHA256/);
    expect((await answer('ECDHE-RSA-AES128-SHA:ECDHE-ECDSA-AES128-SHA')).stdout).toMatch(/Cipher is \(NONE\)/);
  });
});

describe('the holder of the virtual IP, dead for good', () => {
  it('is replaced by a machine with all settings', async () => {
    const before = await untilStatus({ endpoint: { vipHolders: [expect.any(String)] }, quorum: { up: 3 } }, file);
    const [holder = ''] = before.endpoint.vipHolders;
    await losePermanently([holder]);
    await underLoad('replace', async () => void (await mustRun(['machine', 'replace', holder, '--yes', '-f', file])));
    await expectSettings(file);
  });

  it('leads, and another control plane that starts twice knows that it votes (ADR 0014)', async () => {
    const { members } = await json<{ members: { name: string }[] }>('etcd', 'members');
    const joined = await Promise.all(
      members.map(async ({ name }) => {
        const { exitCode } = await onMachine(name, 'grep -q state=existing /etc/kubernetes/manifests/etcd.yaml');
        return exitCode === 0 ? [name] : [];
      }),
    );
    const newest = joined.flat()[0] ?? expect.fail('no member has joined the running cluster');
    const other = members.find(({ name }) => name !== newest)?.name ?? '';
    await onCluster('etcd', 'move-leader', newest);
    for (let start = 1; start <= 2; start++) {
      await onCluster('machine', 'kill', other, '--yes');
      await onCluster('machine', 'start', other);
      await expectHealthy(file);
    }
  });
});

describe('a later edit', () => {
  it("removes labels and taints, keeps somebody else's label, and gives the scheduler's port to its own address", async () => {
    file = await variant((document) => {
      document.setIn(['spec', 'scheduler'], document.createNode({ extraArgs: { 'bind-address': '0.0.0.0' } }));
    });
    await up();
    const { metadata, spec } = await get<V1Node>('node', 'w1');
    expect(metadata?.labels).not.toHaveProperty('disk');
    expect([metadata?.labels?.owner, spec?.taints]).toEqual(['somebody', undefined]);
    for (const name of CONTROL_PLANES) {
      expect(await mustOnMachine(name, 'ss -Hltnp "sport = :10259"')).toMatch(/\*:10259 .*"kube-scheduler"/);
      expect((await onMachine(name, 'systemctl cat quorate-scheduler-metrics.socket')).exitCode).not.toBe(0);
    }
  });

  it("serves the scheduler's metrics at the machine's address again", async () => {
    file = CLUSTER_FILE;
    await up();
    await expectHealthy(file);
    expect(await mustOnMachine('cp1', 'ss -Hltn "sport = :10259"')).toContain(`${ADDRESSES.cp1}:10259`);
  });

  it('of what a running cluster cannot change is refused, with the field', async () => {
    const moved = await variant((document) => document.setIn(['spec', 'networking'], { podSubnet: '10.44.0.0/16' }));
    const run = await quorate(['apply', '--yes', '-f', moved]);
    expectError(run, 'IMMUTABLE_CHANGE', 3, /spec.networking.podSubnet: 10.42.0.0.16 to 10.44.0.0.16/);
  });
});

function podSpec(fields: object): object {
  return { ...fields, containers: [{ name: 'pause', image: AGNHOST, imagePullPolicy: 'Never', args: ['pause'] }] };
}

function pod(name: string, fields: object): object {
  return { apiVersion: 'v1', kind: 'Pod', metadata: { name }, spec: podSpec(fields) };
}

function workload(name: string, fields: object): object {
  const labels = { app: name };
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name },
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: podSpec(fields) } },
  };
}

async function runningPods(): Promise<readonly string[]> {
  interface Pod {
    readonly metadata: { readonly labels?: { readonly app?: string } };
    readonly status: { readonly phase: string };
  }
  const { items } = await get<List<Pod>>('pods');
  return items
    .flatMap(({ metadata, status }) => (status.phase === 'Running' ? (metadata.labels?.app ?? []) : []))
    .sort();
}

async function levelsOfNamespaces(): Promise<string> {
  return kubectl(['get', 'namespaces', '-o', 'jsonpath={.items[*].metadata.labels}']);
}

/** The logs of the control plane, by machine and name: each start of a container has its own. */
async function starts(): Promise<Readonly<Record<string, readonly string[]>>> {
  const found: Record<string, readonly string[]> = {};
  for (const machine of CONTROL_PLANES) {
    for (const name of ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'etcd'])
      found[`${name} of ${machine}`] = (await mustOnMachine(machine, `ls /var/log/pods/*/${name}/*.log`))
        .split('\n')
        .filter(Boolean);
  }
  return found;
}
