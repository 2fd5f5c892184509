// Traefik connects to pods, not to their Service, so it has to get around a dead one by itself.
import type { ClusterSpec } from '../../../spec/types.ts';
import { toYaml } from '../../object.ts';
import { scaleTimeoutFor } from '../../slow-machines.ts';

export const RETRY_NAME = 'traefik-retry';
const DIRECTORY = '/etc/traefik/dynamic';

/** Traefik retries only if it has sent nothing to the pod. The random pause keeps retries out of step with requests. */
export const RETRY_FILES: Readonly<Record<string, string>> = {
  'retry.yaml': toYaml({ http: { middlewares: { retry: { retry: { attempts: 20, initialInterval: '20ms' } } } } }),
};
export const RETRY_VOLUME = { name: 'retry', configMap: { name: RETRY_NAME } } as const;
export const RETRY_MOUNT = { name: 'retry', mountPath: DIRECTORY, readOnly: true } as const;

/** With a file provider of the user's, the middleware would be missing, and Traefik would drop every route. */
export function hasRetries({ applicationFailover, traefik }: ClusterSpec): boolean {
  return (
    applicationFailover === 'fast' &&
    !Object.keys(traefik?.extraArgs ?? {}).some((name) => /^providers\.file\b/i.test(name))
  );
}

export function retryFlags(spec: ClusterSpec, entryPoints: readonly string[]): readonly string[] {
  if (!hasRetries(spec)) return [];
  return [
    `--providers.file.directory=${DIRECTORY}`,
    ...entryPoints.map((name) => `--entrypoints.${name}.http.middlewares=retry@file`),
    `--serverstransport.forwardingtimeouts.dialtimeout=${scaleTimeoutFor(spec, 300)}ms`,
    // Each idle connection to a dead pod swallows one request.
    '--serverstransport.forwardingtimeouts.idleconntimeout=3s',
  ];
}
