// A host loses only its link. Its pods keep running, so a replacement would be a second writer.
import { expect } from 'vitest';
import type { V1Pod } from '../../../src/cluster/kube/api-types.ts';
import { CLUSTER_FILE, CONTROL_PLANES, onCluster, quorate } from '../../support/cli.ts';
import { breakLink } from '../../support/faults/link-faults.ts';
import { rack } from '../../support/hosts/site.ts';
import { apply, get, kubectl, type List } from '../../support/kubectl.ts';
import { until } from '../../support/wait.ts';
import { databaseNode } from '../applications/database.ts';
import { BUSYBOX } from '../applications/images.ts';
import { podsOf } from '../applications/objects.ts';
import { print, type Step, secondsSince } from '../step.ts';

const MODES = { writer: 'ReadWriteOnce', sharer: 'ReadWriteMany' } as const;
type App = keyof typeof MODES;
const APPS = Object.keys(MODES) as App[];
const SLOWLY = { everyMs: 2_000 };

/** A hostPath volume without a node affinity stands in for an NFS share: nothing attaches it. */
function objectsOf(app: App): readonly object[] {
  const metadata = { name: app };
  const common = { storageClassName: 'share', accessModes: [MODES[app]] };
  const hostPath = { path: `/tmp/${app}`, type: 'DirectoryOrCreate' };
  const container = { image: BUSYBOX, command: ['sleep', '1d'], volumeMounts: [{ name: app, mountPath: '/d' }] };
  const volumes = [{ name: app, persistentVolumeClaim: { claimName: app } }];
  const pods = podsOf(app, container, { volumes, terminationGracePeriodSeconds: 1 });
  return [
    {
      apiVersion: 'v1',
      kind: 'PersistentVolume',
      metadata,
      spec: { ...common, capacity: { storage: '1Mi' }, hostPath },
    },
    {
      apiVersion: 'v1',
      kind: 'PersistentVolumeClaim',
      metadata,
      spec: { ...common, volumeName: app, resources: { requests: { storage: '1Mi' } } },
    },
    { apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec: { strategy: { type: 'Recreate' }, ...pods } },
  ];
}

async function livePodsOf(app: App): Promise<readonly V1Pod[]> {
  return (await get<List<V1Pod>>('pods', '-l', `app=${app}`, '--request-timeout=10s')).items;
}

function untilRunsBeside(app: App, host: string): Promise<V1Pod> {
  const isElsewhere = ({ spec, status }: V1Pod) => spec?.nodeName !== host && status?.phase === 'Running';
  return until(`${app} runs on another host`, async () => (await livePodsOf(app)).find(isElsewhere), SLOWLY);
}

async function startOn(host: string): Promise<void> {
  const others = CONTROL_PLANES.filter((name) => name !== host);
  await kubectl(['cordon', ...others]);
  try {
    await apply(...APPS.flatMap(objectsOf));
    for (const app of APPS) await kubectl(['rollout', 'status', `deployment/${app}`]);
  } finally {
    await kubectl(['uncordon', ...others]);
  }
}

async function expectKnownToWait(host: string): Promise<void> {
  for (const command of ['status', 'diagnose']) {
    const { stdout } = await quorate([command, '-o', 'json', '-f', CLUSTER_FILE]);
    expect(stdout).toMatch(new RegExp(`not replaced until ${host} [^"]*: Deployment default/writer"`));
  }
  const { stdout } = await quorate(['node', 'drain', host, '--yes', '-o', 'json', '-f', CLUSTER_FILE]);
  expect(stdout).toContain('CONFIRMATION_NEEDED');
}

export const cutOffWriter: Step = {
  name: 'cut-off-writer',
  title: 'a host is cut off: the only writer of a claim waits for the fence, and a pod with a shared claim moves',
  isOutage: true,
  run: async () => {
    const ofDatabase = await databaseNode();
    const host = CONTROL_PLANES.findLast((name) => name !== ofDatabase) ?? '';
    await startOn(host);
    const cutMs = Date.now();
    const mend = await breakLink(rack, host, 'cut-off');
    try {
      await untilRunsBeside('sharer', host);
      print(`the pod with a shared claim runs elsewhere ${secondsSince(cutMs)} after ${host} was cut off`);
      await expectKnownToWait(host);
      const writers = await livePodsOf('writer');
      expect(writers.map(({ spec, metadata }) => [spec?.nodeName, metadata?.deletionTimestamp])).toEqual([
        [host, undefined],
      ]);
      await rack.cutPower(host);
      await onCluster('node', 'fence', host, '--confirm', host);
      await untilRunsBeside('writer', host);
    } finally {
      await mend();
      if (!(await rack.isOn(host))) await rack.switchOn(host);
    }
    await until(`${host} is unfenced`, () => onCluster('node', 'unfence', host, '--yes'), SLOWLY);
    await kubectl(['delete', 'deployment,pvc,pv', ...APPS]);
  },
};
