// Copies the operator's alertmanager.yml into a Secret of the cluster.

import { isScalar, parseDocument, visit } from 'yaml';
import { ALERTMANAGER_KEY, expectedConfig, stampedAlertmanagerSecret } from '../../cluster/addons/addon-input.ts';
import { objectOfKey, stampAddon } from '../../cluster/kube/addons.ts';
import { applyObject } from '../../cluster/kube/objects.ts';
import { type AlertmanagerFile, readAlertmanagerFile } from '../../cluster/named-files/alertmanager-config.ts';
import type { Observed } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import { messageOf, QuorateError } from '../../core/errors.ts';
import { monitoring } from '../../node/addons/catalogue.ts';
import { monitoringNamespace } from '../../node/addons/monitoring/index.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { Step } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { objectTarget } from './object-changes.ts';

/** Throws CREDENTIALS_UNREADABLE when the cluster has no configuration and the file cannot be read. */
export function alertmanagerConfigSteps(spec: ClusterSpec, observed: Observed): Step[] {
  const { enabled, alertmanagerConfig: path } = spec.monitoring;
  if (!enabled) return [];
  const wanted = expectedConfig(spec, observed);
  if (wanted === undefined) throw unreadable(path ?? '');
  const seen = observed.kube?.addons[ALERTMANAGER_KEY];
  if (seen === wanted) return [];
  const problem = observed.alertmanagerConfig?.problem;
  if (problem !== undefined) throw unreadable(path ?? '', problem);
  return [
    {
      id: 'alertmanager-config',
      lane: monitoring.step.lane,
      title: path === undefined ? 'configure Alertmanager without receivers' : `configure Alertmanager from ${path}`,
      why: seen === undefined ? 'not present yet' : 'the cluster has another configuration',
      targets: [objectTarget(observed, objectOfKey(ALERTMANAGER_KEY))],
      run: (ctx, tools) => applyConfig(ctx, tools, spec),
    },
  ];
}

async function applyConfig(ctx: Context, tools: Toolbox, spec: ClusterSpec): Promise<void> {
  const path = spec.monitoring.alertmanagerConfig;
  const own = path === undefined ? undefined : await readConfig(ctx, path);
  const kube = await tools.kube(ctx);
  await applyObject(kube, stampAddon(monitoringNamespace()));
  await applyObject(kube, stampedAlertmanagerSecret(spec, own));
}

async function readConfig(ctx: Context, path: string): Promise<AlertmanagerFile> {
  const file = await readAlertmanagerFile(path).catch((cause: unknown) => {
    throw unreadable(path, messageOf(cause));
  });
  if (file.problem !== undefined) throw unreadable(path, file.problem);
  for (const secret of secretsIn(file.text)) ctx.redactor.add(secret);
  return file;
}

/** Passwords, tokens, and webhook URLs. */
function secretsIn(yaml: string): readonly string[] {
  const secrets: string[] = [];
  visit(parseDocument(yaml, { schema: 'failsafe' }), {
    Pair(_, { key, value }) {
      const isSecret = isScalar(key) && /password|secret|token|key|url/i.test(String(key.value));
      if (isSecret && isScalar(value) && value.value) secrets.push(String(value.value));
    },
  });
  return secrets;
}

function unreadable(path: string, why?: string): QuorateError {
  const hint = 'create the file and make it readable, or change monitoring.alertmanagerConfig';
  return new QuorateError('CREDENTIALS_UNREADABLE', `cannot read ${path}${why === undefined ? '' : `: ${why}`}`, {
    hint: why === undefined ? hint : 'correct the file, or change monitoring.alertmanagerConfig',
    data: { file: path },
  });
}
