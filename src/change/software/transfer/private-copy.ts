// Copies a file with secrets from one machine to another, encrypted.
import type { Context } from '../../../core/context.ts';
import type { Machine } from '../../../machines/machine.ts';
import { renderScript, scriptArgv } from '../../../node/scripts/script.ts';
import { peerCredentials } from '../../../pki/peer-credentials.ts';
import { connect, socatConstants } from './connect.ts';
import script from './private-copy.sh';

const PEER_NAME = 'quorate-private-copy';

export interface FileOn {
  readonly machine: Machine;
  readonly path: string;
}

/** Only root can read the copy, and a failure leaves none. One at a time for each sender. Throws like Machine.exec. */
export async function copyPrivately(ctx: Context, from: FileOn, to: FileOn, sha256: string): Promise<void> {
  const stdin = await peerCredentials(PEER_NAME);
  const start = scriptArgv(renderScript(script, { PEER_NAME, ...socatConstants() }));
  const [sender, receiver] = [from.machine.address, to.machine.address];
  await connect(
    ctx,
    { machine: from.machine, stdin, argv: [...start, 'serve', from.path, sender, receiver] },
    { machine: to.machine, stdin, argv: [...start, 'fetch', to.path, receiver, sender, sha256] },
  );
}
