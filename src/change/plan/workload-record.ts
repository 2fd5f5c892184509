// What applications had before a machine went out of service. An entry stays until they have it back.
import * as z from 'zod';
import { AWAITED_MAP, type ProgressMap, progressMap } from '../../cluster/kube/progress-map.ts';

const baseline = z.object({
  apiVersion: z.string(),
  kind: z.string(),
  namespace: z.string(),
  name: z.string(),
  uid: z.string(),
  /** Its pods have PersistentVolumeClaims. */
  hasClaims: z.boolean(),
  /** Its ready pods on all nodes. */
  ready: z.number(),
  /** Its pods that had a node and were not ready. */
  unready: z.number(),
});

const entry = z.object({
  at: z.string(),
  workloads: z.array(baseline),
  /** DaemonSets that had a ready pod on the node. */
  daemons: z.array(baseline),
  /** False for a change that has only restarted components of Kubernetes. */
  stoppedPods: z.boolean(),
  /** Present if objects are waited for: those that were beyond repair before the run. The key is stored. */
  excused: z.array(z.string()).optional(),
  /** The replicas that excused objects had before the run, if their rule counts them. */
  replicas: z.record(z.string(), z.number()).optional(),
  /** The machine is being replaced, so pods that find no node are not waited for. */
  isReplaced: z.boolean().optional(),
  /** The drain failed and the node is back in service, so the next run starts afresh. */
  isUndone: z.boolean().optional(),
});

/** A workload, with its pods before the change. */
export type WorkloadBaseline = Readonly<z.infer<typeof baseline>>;
export type PendingRecovery = Readonly<Omit<z.infer<typeof entry>, 'at'>>;

export const AWAITED: ProgressMap<z.infer<typeof entry>> = progressMap(AWAITED_MAP, 'the awaited applications', entry);
