// The CAs and transparency logs of Sigstore's public instance, as its own client ships them.
import { TrustedRoot } from '@sigstore/protobuf-specs';
import seeds from '@sigstore/tuf/seeds.json' with { type: 'json' };

export const TUF_REPOSITORY = 'https://tuf-repo-cdn.sigstore.dev';
export const TRUSTED_ROOT_FILE = 'trusted_root.json';

export function trustedRoot(): TrustedRoot {
  const encoded = seeds[TUF_REPOSITORY].targets[TRUSTED_ROOT_FILE];
  return TrustedRoot.fromJSON(JSON.parse(Buffer.from(encoded, 'base64').toString()));
}

/** The keys that must have signed an update. */
export function tufRoot(): Buffer {
  return Buffer.from(seeds[TUF_REPOSITORY]['root.json'], 'base64');
}
