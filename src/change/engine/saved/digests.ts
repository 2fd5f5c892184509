// Digests that tell whether a value has changed, and do not let the reader of a saved plan try passwords.
import { createHmac, scrypt } from 'node:crypto';
import { promisify } from 'node:util';
import type { Observation } from '../../../cluster/observed.ts';
import { flagOf } from '../../../node/facts/layout.ts';
import { SA_KEY_PATH } from '../../../pki/names.ts';

export type Digest = (text: string) => Promise<string>;

const BYTES = 16;
const slowHash = promisify<string, string, number, Buffer>(scrypt);

/** The digests of the control planes' service account keys. Only root on a control plane can compute them. */
export function clusterKeys({ machines }: Observation): readonly string[] {
  const keys = Object.values(machines).flatMap(({ facts }) => {
    const path = flagOf(facts?.layout.components['kube-apiserver'], 'service-account-signing-key-file');
    return facts?.files[path ?? SA_KEY_PATH]?.sha256 ?? [];
  });
  return [...new Set(keys)].sort();
}

export function keyIdOf(salt: string, key: string): string {
  return keyed(salt, key, 'key');
}

function keyed(salt: string, key: string, text: string): string {
  return createHmac('sha256', key).update(`${salt}\n${text}`).digest().toString('hex', 0, BYTES);
}

/** A cluster that does not exist has no key, so its digests are slow to compute instead. */
export function digestWith(salt: string, key: string | undefined): Digest {
  if (key !== undefined) return async (text) => keyed(salt, key, text);
  const known = new Map<string, Promise<Buffer>>();
  return async (text) => {
    const digest = known.get(text) ?? slowHash(text, salt, BYTES);
    known.set(text, digest);
    return (await digest).toString('hex');
  };
}
