// `quorate certs rotate-…`: replaces CAs and keys, stage after stage.

import { refusePkiConflicts } from '../change/certificates/certificates.ts';
import { currentRotation } from '../change/certificates/rotation-state.ts';
import { type ChangeOptions, changeCluster } from '../change/engine/change-cluster.ts';
import type { PlanReport } from '../change/engine/plan.ts';
import { openCluster } from '../change/open/open-cluster.ts';
import type { ChangePlan } from '../change/plan/change-plan.ts';
import type { Phase } from '../change/plan/step.ts';
import { PHASES } from '../change/up/phases.ts';
import { refuseUnfinished } from '../cluster/health/unfinished/guard.ts';
import type { KubeClient } from '../cluster/kube/client.ts';
import { awaitKube } from '../cluster/kube/connect.ts';
import type { Observation } from '../cluster/observed.ts';
import {
  describeWorkload,
  type StaleWorkloads,
  workloadsWithOldTokens,
  workloadsWithStaleCa,
} from '../cluster/pods/stale-pods.ts';
import type { Context } from '../core/context.ts';
import { messageOf, QuorateError } from '../core/errors.ts';
import { formatDuration } from '../core/time/wait.ts';
import type { Fleet } from '../machines/fleet.ts';
import { ENCRYPTION_CONFIG_PATH, SA_PUB_PATH } from '../pki/names.ts';
import {
  encryptionPrefix,
  nextStages,
  ROTATION_STATE_PATH,
  ROTATION_VERBS,
  type RotationDirection,
  type RotationKind,
  type RotationMaterial,
  type RotationStage,
  type RotationState,
  stageContents,
} from '../pki/rotation.ts';
import { machinesWithSharedPki } from '../pki/shared.ts';
import { requireLevel } from '../spec/owners.ts';
import type { ClusterSpec } from '../spec/types.ts';
import { awaitEncryptionConfig, encryptSecrets, publishCaBundle, renewAddonTokens } from './activate-rotation.ts';
import { completeStage, predictObserved, rotationMaterial, STAGE_TITLES, writeStage } from './rotation-files.ts';

export interface RotateOptions extends Omit<ChangeOptions, 'confirm'> {
  readonly kind: RotationKind;
  readonly direction: RotationDirection;
  /** The last stage of this run; default: as far as possible. */
  readonly until?: RotationStage;
  /** Also restart workloads that quorate does not manage, if they loaded the old CA bundle. */
  readonly restartWorkloads?: boolean;
  /** A company's CA that cluster.yaml does not name may be replaced by a self-signed one. */
  readonly selfSigned?: boolean;
  /** How long the new key must have signed tokens before the old one is removed. */
  readonly minAgeMs?: number;
  /** Called with the plan of each stage; throws to decline. */
  readonly confirm: (plan: PlanReport, stage: string) => Promise<void>;
}

/** As `-o json` shows it. */
export interface RotateReport {
  readonly cluster: string;
  readonly kind: RotationKind;
  /** Completed by this run, in order. */
  readonly stages: readonly { readonly stage: RotationStage; readonly steps: number; readonly durationMs: number }[];
  /** The stage of the unfinished rotation; absent when there is none. */
  readonly state?: RotationStage;
  /** Workloads that loaded the CA bundle before it changed. */
  readonly behind?: StaleWorkloads;
  readonly durationMs: number;
}

/** For kubeadm's clusters, whose CAs and keys stay their owner's. */
const BY_HAND: Readonly<Record<RotationKind, string>> = {
  authorities: 'follow https://kubernetes.io/docs/tasks/tls/manual-rotation-of-ca-certificates/',
  'service-account': 'add the new key to --service-account-key-file of every API server, then sign with it',
  encryption: 'follow https://kubernetes.io/docs/tasks/administer-cluster/encrypt-data/#rotating-a-decryption-key',
};

/**
 * Continues an unfinished rotation, or begins one. Throws ROTATION_REFUSED, ROTATION_UNFINISHED, MACHINE_UNREACHABLE,
 * and changeCluster's errors.
 */
export function rotate(ctx: Context, spec: ClusterSpec, options: RotateOptions): Promise<RotateReport> {
  const start = Date.now();
  const { kind, direction, until } = options;
  const verb = ROTATION_VERBS[kind];
  requireLevel(spec, 'built', `quorate ${verb}`, BY_HAND[kind]);
  let title = '';
  const confirm = (plan: PlanReport) => options.confirm(plan, title);
  return changeCluster(ctx, spec, { ...options, verb, confirm }, async ({ apply }) => {
    let cluster = await openCluster(ctx, spec, options);
    requireAll(spec, cluster.observed);
    refuseUnfinished(spec, cluster.observed, 'rotation', { verb });
    const begun = currentRotation(spec, cluster.observed)?.state;
    if (begun === undefined) refusePkiConflicts(spec, cluster.observed);
    const stages = nextStages(kind, begun, direction, until);
    const material = await rotationMaterial(ctx, cluster.fleet, cluster.observed, options);
    const done: RotateReport['stages'][number][] = [];
    for (const stage of stages) {
      requireAll(spec, cluster.observed);
      // An interrupted `finish` has already removed the old key from some machines.
      const removesKey = stage === 'finish' && begun?.stage === 'signed';
      const first = removesKey ? await beforeKeyRemoval(ctx, cluster, material, options) : [];
      if (stage === 'reissue') await warnOfOldCa(ctx, cluster.fleet);
      title = STAGE_TITLES[stage];
      const plan = stagePlan(spec, { kind, stage }, material, options);
      const { report } = await apply(cluster, { ...plan, phases: [...first, ...plan.phases] });
      done.push({ stage, steps: report.changes, durationMs: report.durationMs });
      // The next stage is planned from what this one has changed.
      cluster = await openCluster(ctx, spec, options);
    }
    const state = currentRotation(spec, cluster.observed)?.state.stage;
    const isWaiting = kind === 'authorities' && state !== undefined;
    const behind = isWaiting ? await oldWorkloads(ctx, cluster.fleet, workloadsWithStaleCa) : undefined;
    return {
      cluster: spec.name,
      kind,
      stages: done,
      state,
      behind,
      durationMs: Date.now() - start,
    };
  });
}

/** A machine that misses a stage would be cut off, or bring back the old keys. Throws MACHINE_UNREACHABLE. */
function requireAll(spec: ClusterSpec, observed: Observation): void {
  const unreachable = spec.machines.filter(({ name }) => observed.machines[name]?.facts === undefined);
  if (unreachable.length === 0) return;
  const names = unreachable.map(({ name }) => name).join(', ');
  throw new QuorateError('MACHINE_UNREACHABLE', `${names}: no answer, and a rotation needs every machine`, {
    hint: 'bring the machine back, or remove it from cluster.yaml and run quorate up first',
  });
}

/**
 * The phases of a stage: write the keys, run the usual phases to update everything that uses them, record the stage.
 */
function stagePlan(
  spec: ClusterSpec,
  state: RotationState,
  material: RotationMaterial,
  { restartWorkloads = false }: RotateOptions,
): ChangePlan {
  const { kind, stage } = state;
  const write = writeStage(state, material);
  const expected = (observed: Observation) => predictObserved(spec, observed, state, material);
  if (kind !== 'encryption') {
    const changesTrust = kind === 'authorities' && ['trust', 'distrust', 'restore'].includes(stage);
    const publish = changesTrust ? [publishCaBundle(restartWorkloads)] : [];
    return { phases: [write], expected, rest: [...PHASES, ...publish, completeStage(state)] };
  }
  const content = stageContents(state, material)[ENCRYPTION_CONFIG_PATH] ?? '';
  const encrypt = encryptSecrets(encryptionPrefix(material.after[ENCRYPTION_CONFIG_PATH] ?? ''));
  const phases = [
    ...(stage === 'finish' ? encrypt : []),
    write,
    awaitEncryptionConfig(content),
    ...(stage === 'write' ? encrypt : []),
    completeStage(state),
  ];
  return { phases };
}

/** Kubelets renew the tokens of pods within an hour (TokenRequest). */
const TOKEN_AGE_MS = 60 * 60_000;

/** Throws ROTATION_REFUSED before `minAgeMs`. If that is too short for the kubelets, add-ons restart first. */
async function beforeKeyRemoval(
  ctx: Context,
  { fleet, observed }: { readonly fleet: Fleet; readonly observed: Observation },
  { after }: RotationMaterial,
  { minAgeMs = TOKEN_AGE_MS }: RotateOptions,
): Promise<readonly Phase[]> {
  const written = machinesWithSharedPki(fleet.spec).map(
    ({ name }) => observed.machines[name]?.facts?.files[ROTATION_STATE_PATH]?.mtimeMs ?? 0,
  );
  const signsSinceMs = Math.max(...written);
  const ageMs = observed.takenAtMs - signsSinceMs;
  if (ageMs < minAgeMs) {
    const text = `pods may still have tokens signed by the old key; the key can be removed in ${formatDuration(minAgeMs - ageMs)}`;
    throw new QuorateError('ROTATION_REFUSED', text, {
      hint: 'kubelets renew the tokens of pods within an hour; then run the same command again',
    });
  }
  if (ageMs >= TOKEN_AGE_MS) return [];
  const names = namesOf(await oldWorkloads(ctx, fleet, (kube) => workloadsWithOldTokens(kube, signsSinceMs)));
  if (names !== '') {
    ctx.emit('warning', {
      text: `these workloads may have tokens of the old key, and lose API access for up to ${formatDuration(TOKEN_AGE_MS - ageMs)}: ${names}; restart them first`,
      isLeftUndone: true,
    });
  }
  return [renewAddonTokens(after[SA_PUB_PATH] ?? '')];
}

/** An API server that has just restarted is ready within seconds, on a busy host within a minute. */
const LIST_DEADLINE_MS = 60_000;

/** undefined if the API cannot be read, which is no reason to interrupt a rotation. */
async function oldWorkloads(
  ctx: Context,
  fleet: Fleet,
  find: (kube: KubeClient) => Promise<StaleWorkloads>,
): Promise<StaleWorkloads | undefined> {
  try {
    return await find(await awaitKube(ctx, fleet, LIST_DEADLINE_MS));
  } catch (error) {
    if (ctx.signal.aborted) throw error;
    ctx.emit('warning', {
      text: `workloads that started before the rotation cannot be listed: ${messageOf(error)}`,
      isLeftUndone: true,
    });
    return undefined;
  }
}

function namesOf({ workloads, pods }: StaleWorkloads = { workloads: [], pods: [] }): string {
  return [...workloads.map(describeWorkload), ...pods].join(', ');
}

/** Warns before the new CA signs certificates: workloads that loaded only the old CA may reject them. */
async function warnOfOldCa(ctx: Context, fleet: Fleet): Promise<void> {
  const names = namesOf(await oldWorkloads(ctx, fleet, workloadsWithStaleCa));
  if (names === '') return;
  ctx.emit('warning', {
    text: `these workloads trust only the old CAs, and lose API access unless they reload the CA bundle: ${names}; restart them first, or run with --restart-workloads --until trust`,
    isLeftUndone: true,
  });
}
