// The API says nothing about the mounts of a CSI driver without attachment, so the machine is asked.
import * as z from 'zod';
import type { Context } from '../../core/context.ts';
import { parseJson } from '../../core/text.ts';
import type { Machine } from '../../machines/machine.ts';
import { runScript } from '../../node/scripts/script.ts';
import { csiVolumeId } from './held.ts';
import script from './staged-volumes.sh';

const READ_DEADLINE_MS = 10_000;
const record = z.object({ driverName: z.string(), volumeHandle: z.string() });

/** The IDs of the staged volumes of these drivers. Throws MACHINE_UNREACHABLE, COMMAND_FAILED. */
export async function readStaged(ctx: Context, host: Machine, drivers: readonly string[]): Promise<readonly string[]> {
  const { stdout } = await runScript(ctx, host, script, [], { timeoutMs: READ_DEADLINE_MS });
  return stdout
    .split('\n')
    .flatMap((line) => record.safeParse(parseJson(line)).data ?? [])
    .filter(({ driverName }) => drivers.includes(driverName))
    .map(({ driverName, volumeHandle }) => csiVolumeId(driverName, volumeHandle));
}
