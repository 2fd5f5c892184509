// People edit a shipped object and add a webhook, and the printed commands end both incidents.
import { expect } from 'vitest';
import { webhookFor } from '../../../support/applications/webhooks.ts';
import { CONTROL_PLANES, mustOnMachine } from '../../../support/cli.ts';
import { takeWayOut, untilSituation } from '../../../support/faults/recover.ts';
import { apply, get, kubectl } from '../../../support/kubectl.ts';
import { until } from '../../../support/wait.ts';
import type { Step } from '../../step.ts';

const METALLB = ['-n', 'metallb-system'];
const UNIT = 'hanging-webhook';
const ADDRESS = '127.0.0.1:18443';
/** The default, scaled like the timeouts that it has to exceed. The API allows 30. */
const TIMEOUT_SECONDS = Math.min(30, Math.ceil(10 * Number(process.env.QUORATE_TIME_FACTOR || 1)));

const onControlPlanes = (command: string) => Promise.all(CONTROL_PLANES.map((name) => mustOnMachine(name, command)));
const renewalOf = (name: string) =>
  kubectl(['-n', 'kube-system', 'get', 'lease', name, '-o=jsonpath={.spec.renewTime}']);

async function editedNamespace(): Promise<void> {
  await kubectl(['label', 'namespace', 'metallb-system', '--overwrite', 'pod-security.kubernetes.io/enforce=baseline']);
  await kubectl([...METALLB, 'delete', 'pod', '-l', 'component=speaker', '--field-selector', 'spec.nodeName=w1']);
  const situation = await untilSituation('addon-broken', 'speaker');
  expect(situation.found[0]).toContain('enforce is baseline instead of privileged (by kubectl-label)');
  expect(situation.command).toBe('quorate up --restore-objects namespace/metallb-system');
  await takeWayOut(situation);
  const { status } = await get<{ status: Record<string, number> }>(...METALLB, 'daemonset', 'speaker');
  expect(status.numberReady).toBe(status.desiredNumberScheduled);
}

async function hangingWebhook(): Promise<void> {
  // systemd listens beside each API server, and nothing accepts the connections.
  await onControlPlanes(`systemd-run --unit ${UNIT} --socket-property ListenStream=${ADDRESS} sleep infinity`);
  try {
    await apply(
      webhookFor('Validating', UNIT, ['*'], {
        clientConfig: { url: `https://${ADDRESS}` },
        failurePolicy: 'Ignore',
        timeoutSeconds: TIMEOUT_SECONDS,
      }),
    );
    const situation = await untilSituation('writes-blocked');
    expect(situation.command).toContain(`quorate kubectl patch validatingwebhookconfiguration ${UNIT} -p`);
    await takeWayOut(situation);
    expect(await get('validatingwebhookconfiguration', UNIT)).toMatchObject({ webhooks: [{ timeoutSeconds: 1 }] });
    for (const name of ['kube-controller-manager', 'kube-scheduler']) {
      const before = await renewalOf(name);
      await until(`${name} renews its Lease`, async () => ((await renewalOf(name)) === before ? undefined : true), {
        everyMs: 2_000,
      });
    }
  } finally {
    await kubectl(['delete', 'validatingwebhookconfiguration', UNIT, '--ignore-not-found']);
    await onControlPlanes(`systemctl stop '${UNIT}.*'`);
  }
}

export const apiRepair: Step = {
  name: 'api-repair',
  title: 'diagnose names an edited namespace and a hanging webhook, and its commands repair both',
  isOutage: true,
  run: async () => {
    await editedNamespace();
    await hangingWebhook();
  },
};
