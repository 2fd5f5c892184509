// The CAs and transparency logs of Sigstore's public instance, as its own client ships them.
import { TrustedRoot } from '@sigstore/protobuf-specs';
import seeds from '@sigstore/tuf/seeds.json' with { type: 'json' };

export function trustedRoot(): TrustedRoot {
  const encoded = seeds['https://tuf-repo-cdn.sigstore.dev'].targets['trusted_root.json'];
  return TrustedRoot.fromJSON(JSON.parse(Buffer.from(encoded, 'base64').toString()));
}
