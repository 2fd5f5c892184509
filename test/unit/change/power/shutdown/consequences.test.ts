import { expect, it } from 'vitest';
import type { RecordedWebhook, Recording } from '../../../../../src/assess/recording.ts';
import { coldStartObstacles, deletedData } from '../../../../../src/change/power/shutdown/consequences.ts';
import { podOn } from '../../../../helpers/api/pod-on.ts';
import { threeZones } from '../../../../helpers/assess/recordings.ts';

const FLANNEL = ['kube-flannel/kube-flannel-ds'];
const WITH_STANDBY = [...FLANNEL, 'kube-system/flannel-standby'];

function cluster(network: readonly string[], exempt: string[], resource = 'pods'): Recording {
  const webhook: RecordedWebhook = {
    kind: 'ValidatingWebhookConfiguration',
    configuration: 'policy',
    name: 'check.example.com',
    failurePolicy: 'Fail',
    service: 'policy/policy',
    rules: [{ operations: ['CREATE'], apiGroups: [''], resources: [resource] }],
    namespaceSelector: {
      matchExpressions: [{ key: 'kubernetes.io/metadata.name', operator: 'NotIn', values: exempt }],
    },
  };
  const builder = threeZones().app('policy', ['w1', 'w2'], { namespace: 'policy' }).add('webhooks', webhook);
  for (const [namespace, name = ''] of network.map((key) => key.split('/')))
    builder.app(name, ['w1', 'w2'], { namespace, kind: 'DaemonSet', hostNetwork: true, service: false });
  return builder.recording;
}

it('has no objection to a webhook that exempts itself and kube-system', () => {
  expect(coldStartObstacles(cluster(WITH_STANDBY, ['policy', 'kube-system']))).toEqual([]);
});

it.each([
  ['flannel without its standby', cluster(FLANNEL, ['policy', 'kube-system']), 'kube-flannel'],
  ['the standby', cluster(WITH_STANDBY, ['policy']), 'kube-system'],
  ['Calico (topolvm/topolvm#57)', cluster(['kube-system/calico-node'], ['policy']), 'kube-system'],
  ['itself (confidential-containers/cloud-api-adaptor#305)', cluster(WITH_STANDBY, ['kube-system']), 'policy'],
  ['bindings (SlinkyProject/slurm-operator#189)', cluster(WITH_STANDBY, ['kube-system'], 'pods/binding'), 'policy'],
])('names a webhook that blocks %s, and the namespace to exempt', (_what, recording, namespace) => {
  const texts = coldStartObstacles(recording);
  expect(texts.join('\n')).toContain('will not start again: webhook check.example.com');
  expect(texts.at(-1)).toContain(`Exempt ${namespace} from webhook check.example.com`);
  expect(texts.at(-1)).toContain('quorate kubectl patch validatingwebhookconfiguration policy -p');
});

it('says so if it could not read the Services', () => {
  const recording = cluster(WITH_STANDBY, ['policy', 'kube-system']);
  const objects = { ...recording.objects, services: { seen: false, why: 'failed', detail: 'HTTP 500' } as const };
  expect(coldStartObstacles({ ...recording, objects })[0]).toContain('is unknown');
});

it('names the emptyDir and ephemeral volumes of pods that run', () => {
  const volumes = [
    { name: 'cache', emptyDir: {} },
    { name: 'work', ephemeral: {} },
    { name: 'data', persistentVolumeClaim: { claimName: 'data' } },
  ];
  const ended = { ...podOn('w1', 'job', 'Job', { volumes }), status: { phase: 'Succeeded' } };
  expect(deletedData([podOn('w1', 'db-0', 'StatefulSet', { volumes }), podOn('w1', 'web'), ended])).toEqual([
    'the shutdown deletes the data in emptyDir volumes: shop/db-0 (cache)',
    'the shutdown deletes the data in ephemeral volumes: shop/db-0 (work)',
  ]);
});
