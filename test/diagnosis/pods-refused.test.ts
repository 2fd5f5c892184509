// An API that lets no pod in: a change that could not succeed is refused before the first machine is touched.
import { afterAll, expect, it } from 'vitest';
import { expectHealthy, useSharedCluster } from '../support/checks/health.ts';
import { lastRun, stepsOf } from '../support/checks/journal.ts';
import { onCluster, quorate } from '../support/cli.ts';
import { takeWayOut, untilFailing, untilSituation } from '../support/faults/recover.ts';
import { apply, kubectl } from '../support/kubectl.ts';
import { variant } from '../support/variant.ts';

useSharedCluster();

afterAll(async () => {
  await kubectl(['delete', 'validatingwebhookconfiguration', 'policy-engine', '--ignore-not-found']);
  await kubectl(['-n', 'kube-system', 'delete', 'resourcequota', 'small', '--ignore-not-found']);
});

it('a webhook whose service is gone', async () => {
  await apply({
    apiVersion: 'admissionregistration.k8s.io/v1',
    kind: 'ValidatingWebhookConfiguration',
    metadata: { name: 'policy-engine' },
    webhooks: [
      {
        name: 'pods.policy.example.com',
        admissionReviewVersions: ['v1'],
        clientConfig: { service: { namespace: 'policy', name: 'policy-engine' } },
        failurePolicy: 'Fail',
        rules: [{ apiGroups: [''], apiVersions: ['v1'], resources: ['pods'], operations: ['CREATE'] }],
        sideEffects: 'None',
      },
    ],
  });
  expect(await untilFailing('admission')).toBe(
    'webhook pods.policy.example.com does not answer: service "policy-engine" not found',
  );
  const file = await variant((document) => document.setIn(['spec', 'apiServer'], { extraArgs: { v: '1' } }));
  const { exitCode, stderr } = await quorate(['up', '--yes', '-f', file]);
  expect(exitCode).toBe(3);
  expect(stderr).toContain('error: webhook pods.policy.example.com does not answer');
  expect(stderr).toContain('code: PODS_REFUSED');
  expect(stepsOf(await lastRun(), 'roll')).toEqual([]);
  expect(await onCluster('plan')).toContain('nothing to change');
  await takeWayOut(await untilSituation('pods-refused'));
  await expectHealthy();
});

it('a quota that is too small for the cluster itself', async () => {
  await kubectl(['-n', 'kube-system', 'create', 'quota', 'small', '--hard=pods=1']);
  expect(await untilFailing('admission')).toContain('exceeded quota: small');
  await takeWayOut(await untilSituation('pods-refused', 'small'));
  await expectHealthy();
});
