import { Argument } from 'commander';
import { createSigningKey } from '../../../artifacts/bundle/signature.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';

export const command: CommandDefinition = {
  kind: 'BundleKey',
  description:
    'Writes a new private key to a file, and its public key to FILE.pub. Keep the private key where you make bundles. Bring the public key to offline hosts separately from the bundles. Ed25519 keys from openssl work, too.',
  examples: [
    ['quorate artifacts create-key bundle.key', ''],
    ['quorate artifacts bundle /mnt/usb --sign-key bundle.key', 'sign a bundle'],
    ['quorate up --bundle /mnt/usb --bundle-key bundle.key.pub', 'accept only bundles signed with this key'],
  ],
  arguments: [new Argument('<file>', 'a new file for the private key')],
};

export async function run(_session: Session, { args: [file] }: Invocation<object, [string]>): Promise<Result> {
  const key = await createSigningKey(file);
  return {
    data: key,
    text: ({ style, glyphs }) =>
      [
        `${style.green(glyphs.ok)} ${key.path} signs bundles: keep it secret`,
        `  ${key.publicPath} verifies them: copy it to offline hosts`,
        `  fingerprint: ${key.fingerprint}`,
      ].join('\n'),
  };
}
