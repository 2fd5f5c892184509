// The progress of `quorate machine reboot`. It exists only while a run is unfinished.
import * as z from 'zod';
import { type ProgressMap, progressMap, REBOOT_MAP } from '../kube/progress-map.ts';

const entry = z.object({
  stage: z.enum(['waiting', 'started', 'done']),
  /** When the stage was reached, ISO 8601. */
  at: z.string(),
  /** The boot that the run found. */
  bootId: z.string().optional(),
  /** How many packages were upgraded. Absent until the upgrade is complete. */
  upgraded: z.number().optional(),
  /** How far that upgrade took the container runtime. */
  runtime: z.string().optional(),
  /** held: any run must finish the repair, whose stage is on the machine. renewed: only its start is left. */
  repair: z.enum(['held', 'renewed']).optional(),
  /** What was unhealthy before the reboot, and is not waited for. */
  unhealthy: z.array(z.string()).optional(),
});

export type RebootEntry = z.infer<typeof entry>;
export type RebootProgress = ReadonlyMap<string, RebootEntry>;

export const REBOOTS: ProgressMap<RebootEntry> = progressMap(REBOOT_MAP, 'the progress of reboots', entry);
