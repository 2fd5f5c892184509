// The registry credentials that nodes get. The operator's file often has personal ones too.
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { registryOf } from '../../spec/settings/registries.ts';
import type { RegistriesSpec } from '../../spec/types.ts';
import { namedIn, type RegistryAccess, readRegistryAccess } from './registry-access.ts';

type Credentials = RegistryAccess['credentials'];

/** Only for registries that cluster.yaml names. Throws CREDENTIALS_UNREADABLE, CREDENTIALS_UNNAMED. */
export async function readNodeAccess(
  registries: RegistriesSpec,
  ctx?: Pick<Context, 'redactor'>,
): Promise<RegistryAccess> {
  const { credentials, caBundles } = await readRegistryAccess(registries, ctx);
  return { credentials: namedCredentials(registries, credentials), caBundles };
}

/** Throws CREDENTIALS_UNREADABLE, CREDENTIALS_UNNAMED. */
export function namedCredentials(registries: RegistriesSpec, credentials: Credentials): Credentials {
  const { credentialsFile: file, credentialsFor } = registries;
  const present = [...new Set([...credentials.keys()].map(registryOf))].sort();
  const absent = credentialsFor?.find((name) => !present.includes(name));
  if (absent !== undefined)
    throw new QuorateError('CREDENTIALS_UNREADABLE', `${file} has no credentials for ${absent}`, {
      hint: `remove it from registries.credentialsFor, or run: docker login ${absent}`,
      data: { file },
    });
  const named = namedIn(registries);
  const others = present.filter((name) => !named.includes(name));
  // Pods may pull with them, so they are not dropped unasked.
  if (credentialsFor === undefined && others.length > 0)
    throw new QuorateError(
      'CREDENTIALS_UNNAMED',
      `${file} has credentials that cluster.yaml does not name for the nodes: ${others.join(', ')}`,
      {
        hint: `add this line below spec.registries, less the registries that no pod pulls from: credentialsFor: [${others.join(', ')}]`,
        data: { file, registries: others },
      },
    );
  return new Map([...credentials].filter(([key]) => named.includes(registryOf(key))));
}
