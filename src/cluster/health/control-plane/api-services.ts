// Aggregated APIs that are not available.

import type { UnavailableApi } from '../../addons/api-services.ts';
import type { Check } from '../../findings/condition.ts';
import type { Finding } from '../../findings/finding.ts';
import type { Observation } from '../../observed.ts';

export const apiServicesAvailable: Check = { find: (_spec, observed) => apiNotes(observed) };

const API = { id: 'api-unavailable', severity: 'risk', more: 'docs/runbooks/api-unavailable.md' } as const;

function apiNotes({ inspection }: Observation): readonly Finding[] {
  const why = inspection?.errors?.unavailableApis;
  if (why !== undefined) return [{ ...API, title: `cannot check APIServices: ${why}` }];
  return (inspection?.unavailableApis ?? []).map((api) => ({
    ...API,
    title: `APIService ${api.name} is not available (${api.reason}): namespaces cannot be deleted`,
    command: apiFix(api),
    ...(api.reason === 'ServiceNotFound' ? {} : { kind: 'inspect' }),
  }));
}

/** An APIService without its Service is a leftover of a removed add-on. */
export function apiFix({ name, reason, service, isOwn }: UnavailableApi): string {
  if (reason === 'ServiceNotFound') return isOwn ? 'quorate up' : `quorate kubectl delete apiservice ${name}`;
  return `quorate kubectl ${service ? `-n ${service.namespace} get pods -o wide` : `describe apiservice ${name}`}`;
}
