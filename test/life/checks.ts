// What must hold after each step, at the moment that quorate says "healthy".

import { expectAllowedFromPods, expectForbiddenFromPods, expectServedAt } from './applications/web.ts';
import { expectWebhookDecides } from './applications/webhook.ts';
import { expectHostSettings } from './host-settings.ts';
import type { Checks } from './run-steps.ts';

export const CHECKS: Checks = {
  'a pod on each node reaches a Service by its name': expectAllowedFromPods,
  'forbidden requests fail on each node': expectForbiddenFromPods,
  'the gateway serves': () => expectServedAt('traefik', 'traefik'),
  'the Service address serves': () => expectServedAt('default', 'web'),
  'the webhook admits one pod, and refuses another at each API server': expectWebhookDecides,
  'each host has the file and the sysctl of cluster.yaml': expectHostSettings,
};
