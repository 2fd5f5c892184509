// Each operation of the catalogue is killed half-way and loses its locks, as in a reboot. `diagnose` must name it
// first, and the command that it prints must finish it. backup/interrupted-restore does that for a quorum recovery.
import { readFile, writeFile } from 'node:fs/promises';
import { afterAll, expect, it, vi } from 'vitest';
import { type Document, parseDocument } from 'yaml';
import type { SaveReport } from '../../src/backup/save-backup.ts';
import { OPERATIONS } from '../../src/cluster/health/unfinished/catalogue.ts';
import type { Diagnosis } from '../../src/diagnosis/diagnose.ts';
import { ENDPOINT_PENDING_DIR } from '../../src/node/paths.ts';
import { expectHealthy } from '../support/checks/health.ts';
import { addressOf, CLUSTER, CLUSTER_FILE, json, mustOnMachine, onCluster, quorate, VERSION } from '../support/cli.ts';
import { killAfter, killAt, killWhen, removeLocks, takeWayOut } from '../support/faults/recover.ts';
import { apply, kubectl } from '../support/kubectl.ts';
import { until } from '../support/wait.ts';

vi.hoisted(() => vi.stubEnv('QUORATE_TEST_CLUSTER', 'interrupted'));

afterAll(() => process.env.QUORATE_TEST_KEEP ?? onCluster('down', '--yes'));

const shown = async (command: string): Promise<string> =>
  (await quorate([command, '-o', 'json', '-f', CLUSTER_FILE])).stdout;

async function editFile(edit: (document: Document) => void): Promise<void> {
  const document = parseDocument(await readFile(CLUSTER_FILE, 'utf8'));
  edit(document);
  await writeFile(CLUSTER_FILE, document.toString({ lineWidth: 0 }));
}

/** A Deployment with one pod. */
function workload(name: string, container: object, volumes: readonly object[] = []): object {
  const containers = [{ name, image: 'busybox:1.37.0-musl', command: ['sleep', '86400'], ...container }];
  const template = {
    metadata: { labels: { app: name } },
    spec: { terminationGracePeriodSeconds: 1, containers, volumes },
  };
  const selector = { matchLabels: { app: name } };
  return { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name }, spec: { selector, template } };
}

const rolledOut = (name: string) => kubectl(['rollout', 'status', `deployment/${name}`, '--timeout=10m']);
const nodesOf = (app: string) =>
  kubectl(['get', 'pods', '-l', `app=${app}`, '-o', 'jsonpath={.items[*].spec.nodeName}']);
const isCordoned = async (node: string) =>
  (await kubectl(['get', 'node', node, '-o', 'jsonpath={.spec.unschedulable}'])) === 'true';

interface Case {
  /** Its name in the catalogue begins with this. */
  readonly operation: string;
  /** Leaves the operation half done, and returns the command that must finish it. */
  readonly interrupt: () => Promise<string>;
  readonly title: RegExp;
  readonly confirm?: readonly string[];
  /** Checks the effect of the finished operation. */
  readonly afterwards?: () => Promise<void>;
}

const CASES: readonly Case[] = [
  {
    operation: 'a rotation of the service account key',
    title: /^the rotation of the service account key was interrupted$/,
    interrupt: async () => {
      await killAfter('Rotation: accept tokens of the old and the new key', ['certs', 'rotate-sa-key', '--yes']);
      return 'quorate certs rotate-sa-key';
    },
    afterwards: async () => {
      const { notes = [] } = await json<Diagnosis>('diagnose');
      const paused = notes.find(({ id }) => id === 'rotation-paused');
      expect([paused?.text, paused?.fix]).toEqual([expect.stringContaining('rotate-sa-key --finish'), undefined]);
      await onCluster('certs', 'rotate-sa-key', '--finish', '--min-age', '1s', '--yes');
    },
  },
  {
    operation: 'a rotation of the encryption key',
    title: /^the rotation of the encryption key was interrupted$/,
    interrupt: async () => {
      await killAfter('Rotation: encrypt with the new key', ['certs', 'rotate-encryption-key', '--yes']);
      return 'quorate certs rotate-encryption-key';
    },
  },
  {
    operation: 'a rotation of the CAs',
    title: /^the rotation of the CAs was interrupted$/,
    interrupt: async () => {
      await killAfter('Rotation: trust the old and the new CAs', ['certs', 'rotate-ca', '--yes']);
      const { exitCode, stderr } = await quorate(['certs', 'rotate-sa-key', '--yes', '-f', CLUSTER_FILE]);
      expect([exitCode, stderr]).toEqual([3, expect.stringContaining('quorate certs rotate-ca --until trust')]);
      return 'quorate certs rotate-ca --until trust';
    },
    afterwards: async () => void (await onCluster('certs', 'rotate-ca', '--rollback', '--yes')),
  },
  {
    operation: 'a reboot',
    title: /^the reboot of w1 was interrupted$/,
    interrupt: async () => {
      await killWhen(['machine', 'reboot', 'w1', '--yes'], () => until('w1 is cordoned', () => isCordoned('w1')));
      return 'quorate machine reboot w1';
    },
  },
  {
    operation: 'a move of volumes',
    title: /^the move of volumes from w\d was interrupted$/,
    interrupt: async () => {
      const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Mi' } } };
      const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'ledger' } }];
      await apply(
        { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name: 'ledger' }, spec },
        workload('ledger', { volumeMounts: [{ name: 'data', mountPath: '/data' }] }, volumes),
      );
      await rolledOut('ledger');
      await kubectl(['exec', 'deployment/ledger', '--', 'sh', '-c', 'echo row > /data/rows']);
      const source = await nodesOf('ledger');
      await killAt(
        (line) => /has unmounted|has the last changes/.test(line),
        ['node', 'drain', source, '--move-volumes', '--yes'],
      );
      return `quorate node uncordon ${source}`;
    },
    afterwards: async () => {
      await rolledOut('ledger');
      expect(await kubectl(['exec', 'deployment/ledger', '--', 'cat', '/data/rows'])).toBe('row');
      // The killed drain has also left its wait for applications, which is the next finding.
      await onCluster('up', '--yes');
      await kubectl(['delete', 'deployment/ledger', 'pvc/ledger']);
    },
  },
  {
    operation: 'a drill',
    title: /^a drill was interrupted$/,
    interrupt: async () => {
      const isStopped = async () => (await mustOnMachine('w1', 'systemctl is-active kubelet || true')) !== 'active';
      const args = ['drill', 'run', 'worker-kubelet-stop', '--target', 'w1', '--hold', '20m', '--yes'];
      await killWhen(args, () => until('the kubelet of w1 is stopped', isStopped));
      return 'quorate drill heal';
    },
  },
  {
    operation: 'an upgrade',
    title: /^the upgrade to v[\d.]+ was interrupted$/,
    interrupt: async () => {
      await killAfter('Record the planned change', ['upgrade', '--to', VERSION, '--yes']);
      return 'quorate up';
    },
    afterwards: async () => {
      const versions = await kubectl(['get', 'nodes', '-o', 'jsonpath={.items[*].status.nodeInfo.kubeletVersion}']);
      expect(new Set(versions.split(' '))).toEqual(new Set([VERSION]));
    },
  },
  {
    operation: 'a change of a machine',
    title: /^a change of w\d was interrupted$/,
    interrupt: async () => {
      await editFile((file) => file.setIn(['spec', 'kubelet', 'podPidsLimit'], 5000));
      const marked = 'until [ -e /var/lib/quorate/last-good/complete ]; do sleep 0.05; done';
      await killWhen(['up', '--yes'], () => mustOnMachine('w1', marked));
      return 'quorate up';
    },
  },
  {
    operation: 'the wait for applications',
    title: /^applications have not been checked since a drain$/,
    interrupt: async () => {
      // Each new pod stays unready, and so keeps the drain waiting, until the test lets it go.
      await apply(
        workload('gated', { readinessProbe: { exec: { command: ['test', '-e', '/go'] }, periodSeconds: 1 } }),
      );
      const release = () =>
        until('the pod runs', () => kubectl(['exec', 'deployment/gated', '--', 'touch', '/go']).then(() => true));
      await release();
      await rolledOut('gated');
      const node = await nodesOf('gated');
      const hasMoved = async () => /^w\d$/.test((await nodesOf('gated')).replace(node, 'old'));
      await killWhen(['node', 'drain', node, '--yes'], () => until('the pod has moved', hasMoved));
      await onCluster('node', 'uncordon', node);
      await release();
      return 'quorate up';
    },
    afterwards: async () => void (await kubectl(['delete', 'deployment/gated'])),
  },
  {
    operation: 'a change of the endpoint',
    title: /^the change of the endpoint was interrupted$/,
    interrupt: async () => {
      await editFile((file) => {
        file.setIn(['spec', 'previousEndpoints'], [file.getIn(['spec', 'controlPlaneEndpoint'])]);
        file.setIn(['spec', 'controlPlaneEndpoint'], `${addressOf(9)}:6443`);
      });
      const marked = `until [ -e ${ENDPOINT_PENDING_DIR}/kubelet ]; do sleep 0.05; done`;
      await killWhen(['up', '--yes'], () => mustOnMachine('w1', marked));
      return 'quorate up';
    },
  },
  {
    operation: 'a move of hosts',
    title: /^the move of w2 to new addresses was interrupted$/,
    interrupt: async () => {
      await onCluster('machine', 'stop', 'w2', '--yes');
      await editFile((file) => file.setIn(['spec', 'machines', 2, 'address'], addressOf(72)));
      await onCluster('machine', 'start', 'w2');
      await killAfter('Stop what has old addresses', ['up', '--yes']);
      return 'quorate up';
    },
  },
  {
    operation: 'a restore',
    title: /^the restore of \S+ was interrupted$/,
    confirm: ['--confirm', CLUSTER],
    interrupt: async () => {
      const backup = (await json<SaveReport>('backup', 'save')).archive.replace('.tar.age', '');
      await killAfter('Stop the old control plane', ['restore', backup, '--confirm', CLUSTER]);
      return `quorate restore ${backup}`;
    },
  },
];

/** The first thing that `diagnose` names: a fault, or else a note. */
async function firstFinding(): Promise<{ readonly title?: string; readonly command?: string }> {
  const { situations, notes = [] } = JSON.parse(await shown('diagnose')) as Diagnosis;
  return situations[0] ?? { title: notes[0]?.text, command: notes[0]?.fix };
}

it('every operation of the catalogue has a case', () => {
  const without = OPERATIONS.filter(({ name }) => !CASES.some(({ operation }) => name.startsWith(operation)));
  expect(without.map(({ name }) => name)).toEqual(['a recovery of the quorum, or from a split', 'any other command']);
});

it('builds the cluster', async () => {
  // Without node-local load balancers, a new endpoint restarts the kubelets.
  await editFile((file) => file.setIn(['spec', 'loadBalancer', 'nodeLocal'], false));
  await onCluster('up', '--yes');
});

it.each(CASES)('$operation', async ({ interrupt, title, confirm = [], afterwards }) => {
  const command = await interrupt();
  await removeLocks();
  const first = await firstFinding();
  expect.soft(first).toMatchObject({ title: expect.stringMatching(title), command });
  for (const other of ['status', 'health']) expect.soft(await shown(other), other).toContain(first.title);

  await takeWayOut({ kind: 'repair', command: [command, ...confirm].join(' ') });
  await afterwards?.();
  await expectHealthy();
  const { situations, notes = [] } = await json<Diagnosis>('diagnose');
  expect([...situations, ...notes].filter(({ id }) => /interrupted|unfinished|paused/.test(id))).toEqual([]);
  expect(await json('plan')).toMatchObject({ changes: 0 });
});
