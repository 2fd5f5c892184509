// Copies the operator's alertmanager.yml into a Secret of the cluster.
import { isScalar, parseDocument, visit } from 'yaml';
import { addonKey, DIGEST_ANNOTATION, MANAGED_BY, stampAddon } from '../../cluster/kube/addons.ts';
import { applyObject } from '../../cluster/kube/objects.ts';
import { type AlertmanagerFile, readAlertmanagerFile } from '../../cluster/observe/alertmanager-config.ts';
import type { Observed } from '../../cluster/observe/observed.ts';
import type { Context } from '../../core/context.ts';
import { messageOf, QuorateError } from '../../core/errors.ts';
import { monitoring } from '../../node/addons/catalogue.ts';
import { alertmanagerConfig, alertmanagerSecret, configDigest } from '../../node/monitoring/alertmanager.ts';
import { monitoringNamespace } from '../../node/monitoring/index.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { Step } from '../step.ts';
import type { Toolbox } from '../toolbox.ts';

const SECRET_KEY = addonKey(alertmanagerSecret(''));

/** Digest of the wanted configuration. Without the operator's file, the digest in the cluster, if any. */
export function expectedConfig(spec: ClusterSpec, observed: Observed): string | undefined {
  const own = observed.alertmanagerConfig?.sha256;
  const isLost = spec.monitoring.alertmanagerConfig !== undefined && own === undefined;
  return isLost ? observed.kube?.addons[SECRET_KEY] : configDigest(spec, own);
}

/** Throws CREDENTIALS_UNREADABLE when the cluster has no configuration and the file cannot be read. */
export function alertmanagerConfigSteps(spec: ClusterSpec, observed: Observed): Step[] {
  const { enabled, alertmanagerConfig: path } = spec.monitoring;
  if (!enabled) return [];
  const wanted = expectedConfig(spec, observed);
  if (wanted === undefined) throw unreadable(path ?? '');
  const seen = observed.kube?.addons[SECRET_KEY];
  if (seen === wanted) return [];
  const problem = observed.alertmanagerConfig?.problem;
  if (problem !== undefined) throw unreadable(path ?? '', problem);
  return [
    {
      id: 'alertmanager-config',
      lane: monitoring.step.lane,
      title: path === undefined ? 'configure Alertmanager without receivers' : `configure Alertmanager from ${path}`,
      why: seen === undefined ? 'not present yet' : 'the cluster has another configuration',
      run: (ctx, tools) => applyConfig(ctx, tools, spec),
    },
  ];
}

async function applyConfig(ctx: Context, tools: Toolbox, spec: ClusterSpec): Promise<void> {
  const path = spec.monitoring.alertmanagerConfig;
  const own = path === undefined ? undefined : await readConfig(ctx, path);
  const { metadata, ...secret } = alertmanagerSecret(alertmanagerConfig(spec, own?.text));
  const kube = await tools.kube(ctx);
  await applyObject(kube, stampAddon(monitoringNamespace()));
  // The digest tells later runs whether the Secret is up to date.
  const annotations = { [DIGEST_ANNOTATION]: configDigest(spec, own?.sha256) };
  await applyObject(kube, { ...secret, metadata: { ...metadata, labels: MANAGED_BY, annotations } } as typeof secret & {
    metadata: typeof metadata;
  });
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
