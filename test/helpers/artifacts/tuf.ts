// A TUF repository with one target and generated keys, laid out as Sigstore's.
import { createHash, generateKeyPairSync, type KeyObject, sign } from 'node:crypto';

/** TUF signs JSON with sorted keys. */
const canonical = (value: unknown): string =>
  JSON.stringify(value, (_, item: unknown) =>
    typeof item === 'object' && item !== null && !Array.isArray(item)
      ? Object.fromEntries(Object.entries(item).sort(([a], [b]) => (a < b ? -1 : 1)))
      : item,
  );

interface Key {
  readonly id: string;
  readonly privateKey: KeyObject;
}

function newKey(): Key {
  const { publicKey, privateKey } = generateKeyPairSync('ed25519');
  return { id: publicKey.export({ format: 'der', type: 'spki' }).subarray(-32).toString('hex'), privateKey };
}

function metadata(type: string, fields: object, keys: readonly Key[]): string {
  const signed = { _type: type, spec_version: '1.0', version: 1, expires: '2999-01-01T00:00:00Z', ...fields };
  const signature = ({ privateKey }: Key) => sign(null, Buffer.from(canonical(signed)), privateKey).toString('hex');
  return JSON.stringify({ signed, signatures: keys.map((key) => ({ keyid: key.id, sig: signature(key) })) });
}

function rootOf({ id }: Key): object {
  const roles = ['root', 'timestamp', 'snapshot', 'targets'].map((role) => [role, { keyids: [id], threshold: 1 }]);
  const keys = { [id]: { keytype: 'ed25519', scheme: 'ed25519', keyval: { public: id } } };
  return { consistent_snapshot: true, keys, roles: Object.fromEntries(roles) };
}

const EXPIRED = { expires: '2020-01-01T00:00:00Z' };

/** `seed` is the first root. It has expired, and the repository has changed its keys since. */
export function tufRepository(name: string, content: string, { isStale = false } = {}) {
  const [old, key] = [newKey(), newKey()];
  const sha256 = createHash('sha256').update(content).digest('hex');
  const targets = { [name]: { length: Buffer.byteLength(content), hashes: { sha256 } } };
  const timestamp = { meta: { 'snapshot.json': { version: 1 } }, ...(isStale && EXPIRED) };
  const files: Readonly<Record<string, string>> = {
    '/2.root.json': metadata('root', { ...rootOf(key), version: 2 }, [old, key]),
    '/timestamp.json': metadata('timestamp', timestamp, [key]),
    '/1.snapshot.json': metadata('snapshot', { meta: { 'targets.json': { version: 1 } } }, [key]),
    '/1.targets.json': metadata('targets', { targets }, [key]),
    [`/targets/${sha256}.${name}`]: content,
  };
  return { seed: Buffer.from(metadata('root', { ...rootOf(old), ...EXPIRED }, [old])), files };
}
