// What a built-in add-on is for. Its pods can be ready while it does nothing.
import type { Context } from '../../../core/context.ts';
import { scaled } from '../../../core/time/time-factor.ts';
import type { Fleet } from '../../../machines/fleet.ts';
import type { Addon } from '../../../node/addons/addon.ts';
import type { NextStep } from '../../advice/next-step.ts';
import type { Finding } from '../../findings/finding.ts';
import type { ConditionId } from '../../findings/needs.ts';
import { apiOf, type KubeClient } from '../../kube/client.ts';
import { listAt } from '../../kube/resources.ts';
import type { Observation } from '../../observed.ts';
import type { ObservedKube } from '../../observed-kube.ts';

export interface AddonCheck {
  /** Of the health condition. */
  readonly id: ConditionId;
  readonly title: string;
  readonly addon: Addon['id'];
  /** The program, for messages. */
  readonly name: string;
  /** Its workloads. The condition `addons` reports them while they lack pods. */
  readonly pods: { readonly namespace: string; readonly names: readonly string[] };
  /** Changes nothing. Throws API_UNREACHABLE, KUBE_FAILED. */
  run(input: AddonCheckInput): Promise<AddonCheckResult>;
}

export interface AddonCheckInput {
  readonly ctx: Context;
  readonly fleet: Fleet;
  readonly kube: KubeClient;
  readonly observed: Observation;
  readonly seen: ObservedKube;
}

export interface AddonCheckResult {
  /** What was seen, if there is no problem. */
  readonly summary: string;
  readonly problems: readonly AddonProblem[];
  /** What fails because of the user's own objects or network. */
  readonly notes?: readonly AddonNote[];
  /** The claims that `problems` and `notes` report, as namespace/name. */
  readonly claims?: readonly string[];
  /** How many of the addresses that Services can get are taken. */
  readonly pool?: { readonly used: number; readonly limit: number };
  /** Why there was nothing to judge yet. */
  readonly notApplicable?: string;
}

export type AddonNote = Pick<AddonProblem, 'found' | 'command'> & Partial<Pick<Finding, 'id' | 'severity' | 'more'>>;

export interface AddonProblem extends NextStep {
  /** For diagnose, if the add-on itself may not be at fault. */
  readonly title?: string;
  /** What does not work, and why. */
  readonly found: string;
  /** Waiting does not help, so it counts also while the add-on starts. */
  readonly isCertain?: true;
}

/** What a controller gets to act on a change. */
const GRACE_MS = 60_000;

/** `since`: a time of the API. */
export function isOverdue({ takenAtMs }: Observation, since: string | Date | undefined): boolean {
  return since === undefined || takenAtMs - new Date(since).getTime() > scaled(GRACE_MS);
}

export interface Named {
  readonly metadata?: {
    readonly name?: string;
    readonly namespace?: string;
    readonly generation?: number;
    readonly creationTimestamp?: string | Date;
    readonly managedFields?: readonly { readonly time?: string | Date; readonly subresource?: string }[];
  };
}

export const nameOf = ({ metadata }: Named): string => `${metadata?.namespace}/${metadata?.name}`;

/** When somebody last changed the object, apart from its status. */
export function changedAt({ metadata }: Named): Date {
  const edits = (metadata?.managedFields ?? []).flatMap(({ time, subresource }) => (subresource ? [] : (time ?? [])));
  return new Date(Math.max(...[metadata?.creationTimestamp ?? 0, ...edits].map((time) => new Date(time).getTime())));
}

export async function listCustom<T>({ ctx, kube }: Pick<AddonCheckInput, 'ctx' | 'kube'>, path: string): Promise<T[]> {
  return (
    await listAt<T>(
      apiOf(ctx, () => kube),
      `/apis/${path}`,
    )
  ).items;
}

export function logsOf(namespace: string, workload: string): NextStep {
  return {
    command: `quorate kubectl -n ${namespace} logs ${workload} --tail=20`,
    kind: 'inspect',
    does: 'shows its last errors',
  };
}
