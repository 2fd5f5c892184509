// What runs on the production guide's cluster.
import { expect } from 'vitest';
import { CONTROL_PLANES } from '../support/cli.ts';
import { kubectl } from '../support/kubectl.ts';
import { until } from '../support/wait.ts';
import { alarms } from './alarms.ts';
import { applyDatabase, DATABASE } from './applications/database.ts';
import { loadImages } from './applications/images.ts';
import { san } from './applications/san.ts';
import { applyWeb } from './applications/web.ts';
import { applyWebhookServer, registerWebhook, WEBHOOK } from './applications/webhook.ts';
import { CHECKS } from './checks.ts';
import { printPods } from './evidence.ts';
import { podNotes } from './pod-notes.ts';
import type { Fixture } from './run-steps.ts';

/** Shows the pods whenever it has waited for a while. */
async function untilRolledOut(namespace: string, workload: string): Promise<void> {
  const isDone = (): Promise<string | false> =>
    kubectl(['-n', namespace, 'rollout', 'status', workload, '--timeout=90s']).catch(async () => {
      await printPods();
      return false as const;
    });
  await until(`${workload} is ready`, isDone, { everyMs: 5_000 });
}

async function deploy(): Promise<void> {
  for (const name of CONTROL_PLANES) await loadImages(name);
  await applyDatabase();
  await applyWebhookServer();
  await applyWeb();
  await untilRolledOut(WEBHOOK, `deployment/${WEBHOOK}`);
  await registerWebhook();
  for (const workload of ['deployment/web', 'daemonset/client', `statefulset/${DATABASE}`])
    await untilRolledOut('default', workload);
}

export const PRODUCTION: Fixture = {
  // The step replace has a bare host.
  bare: [],
  start: () => san.start(),
  stop: () => san.stop(),
  deploy,
  whenHealthy: CHECKS,
  afterStep: () => ({
    'the volume driver reports no violation': async () => expect(await san.takeReports()).toEqual([]),
    'diagnose raises no false alarm': async () => expect(await alarms()).toEqual([]),
    'every pod has started, and has the retry rules': async () => expect(await podNotes()).toEqual([]),
  }),
};
