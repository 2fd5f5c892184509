// Requests to APIs that a later Kubernetes does not serve. Each API server counts them from its start.
import type { Context } from '../../core/context.ts';
import { hasCode } from '../../core/errors.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import { parseJson } from '../../core/text.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { flagOf } from '../../node/facts/layout.ts';
import { runScript } from '../../node/scripts/script.ts';
import { apiServerPortOf } from '../../spec/owners.ts';
import { isOlder } from '../../spec/versions/versions.ts';
import { connectTo, readOperatorKubeconfig } from '../kube/connect.ts';
import type { Observation } from '../observed.ts';
import removedApiRequestsScript from './removed-api-requests.sh';

export interface RemovedApi {
  /** `flowcontrol.apiserver.k8s.io/v1beta3 flowschemas` */
  readonly api: string;
  readonly removedIn: string;
  /** From the audit log, if there is one. */
  readonly clients: readonly string[];
}

export interface RemovedApis {
  readonly used: readonly RemovedApi[];
  /** Control planes that did not answer. */
  readonly unread: readonly string[];
}

const nameOf = (group: string | undefined, version = '', resource = '') =>
  `${group ? `${group}/` : ''}${version} ${resource}`;

/** `metrics`: of API servers. `audit`: lines of their audit logs. Pure. */
export function removedApisIn(metrics: string, audit: string, to: string): RemovedApi[] {
  const events = audit.split('\n').flatMap((line) => (parseJson(line) as AuditEvent | undefined) ?? []);
  const found = new Map<string, RemovedApi>();
  for (const [, text = ''] of metrics.matchAll(/^apiserver_requested_deprecated_apis\{(.*)\} 1$/gm)) {
    const labels = Object.fromEntries([...text.matchAll(/(\w+)="([^"]*)"/g)].map(([, key, value]) => [key, value]));
    const { group, version, resource, removed_release: release } = labels;
    if (!release || isOlder(to, `v${release}.0`)) continue;
    const api = nameOf(group, version, resource);
    const clients = events
      .filter(({ objectRef: one }) => nameOf(one?.apiGroup, one?.apiVersion, one?.resource) === api)
      .map(({ user, userAgent = '' }) => `${user?.username} (${userAgent.split(' ')[0]})`);
    found.set(api, { api, removedIn: `v${release}`, clients: [...new Set(clients)] });
  }
  return escapeControlCharacters([...found.values()]);
}

interface AuditEvent {
  readonly user?: { readonly username?: string };
  readonly userAgent?: string;
  readonly objectRef?: { readonly apiGroup?: string; readonly apiVersion?: string; readonly resource?: string };
}

export async function readRemovedApis(
  ctx: Context,
  fleet: Fleet,
  { machines }: Observation,
  to: string,
): Promise<RemovedApis> {
  const kubeconfig = await readOperatorKubeconfig(ctx, fleet);
  const [metrics, audits, unread]: [string[], string[], string[]] = [[], [], []];
  const read = async (machine: Fleet['controlPlanes'][number]) => {
    const kube = await connectTo(ctx, fleet, kubeconfig, { host: machine.address, port: apiServerPortOf(fleet.spec) });
    const { text } = await kube.send('read the metrics', '/metrics');
    metrics.push(text.match(/^apiserver_requested_deprecated_apis.*/gm)?.join('\n') ?? '');
    const server = machines[machine.name]?.facts?.layout.components['kube-apiserver'];
    const log = flagOf(server, 'audit-log-path');
    if (!log?.startsWith('/') || removedApisIn(text, '', to).length === 0) return;
    const args = [String(server?.pid), log];
    audits.push((await runScript(ctx, machine, removedApiRequestsScript, args, { allowFailure: true })).stdout);
  };
  const running = fleet.controlPlanes.filter(
    ({ name }) => machines[name]?.facts?.running.includes('kube-apiserver') ?? true,
  );
  for (const machine of running)
    await read(machine).catch((error: unknown) =>
      hasCode(error, 'ABORTED') ? Promise.reject(error) : unread.push(machine.name),
    );
  return { used: removedApisIn(metrics.join('\n'), audits.join('\n'), to), unread };
}

export function describeRemovedApis({ used, unread }: RemovedApis): string[] {
  return [
    ...used.map(
      ({ api, removedIn, clients }) =>
        `${removedIn} removes ${api}, which ${clients.slice(0, 5).join(', ') || 'a client'} still requests`,
    ),
    ...(unread.length > 0 ? [`requests for removed APIs are unknown for ${unread.join(', ')}`] : []),
  ];
}
