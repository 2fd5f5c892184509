import { namedCas } from '../../cluster/certificates/files.ts';
import type { Observation } from '../../cluster/observed.ts';
import { clusterView } from '../../cluster/view/view.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { count } from '../../core/terminal/format.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import { caBundleDigest } from '../../pki/inspect.ts';
import { issueCertificates } from '../../pki/issue.ts';
import {
  CHAIN_PATHS,
  certificatePath,
  chainPath,
  KUBELET_CLIENT_LINK,
  KUBELET_CONF_PATH,
  SHARED_PATHS,
} from '../../pki/names.ts';
import { certificatesToIssue } from '../../pki/problems.ts';
import { NEEDS_RESTART_TO_RELOAD } from '../../pki/serving.ts';
import { heldPathsOf, machinesWithSharedPki, sharedFiles, sharedPathsOf } from '../../pki/shared.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { signalProgram } from '../machine/processes.ts';
import { SERIAL_LANE, type Step } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { awaitReloaded } from './await-certificates.ts';
import { renderKubeletConf } from './kubelet-conf.ts';
import { keySource, outvotedKeys } from './outvoted-keys.ts';
import { currentRotation, isRotationFileNeeded, unfinishedRotationError } from './rotation-state.ts';

export function certificateSteps(spec: ClusterSpec, observed: Observation, machine: MachineSpec): Step[] {
  const facts = clusterView(spec, observed).machine(machine.name).planningFacts;
  if (!facts || sharedPathsOf(spec, machine).length === 0) return [];
  return [
    ...rotationSteps(spec, observed, machine, facts),
    ...sharedSteps(spec, observed, machine, facts),
    ...leafSteps(spec, observed, machine, facts),
  ];
}

/** Machines that have all shared files. */
function holders(spec: ClusterSpec, observed: Observation): { machine: MachineSpec; facts: MachineFacts }[] {
  return machinesWithSharedPki(spec).flatMap((machine) => {
    const facts = observed.machines[machine.name]?.facts;
    const isComplete = facts && sharedPathsOf(spec, machine).every((path) => facts.files[path] !== undefined);
    return isComplete ? [{ machine, facts }] : [];
  });
}

/**
 * Throws PKI_CONFLICT when machines hold different sets of keys, or ROTATION_UNFINISHED if an interrupted rotation is
 * the reason. Without a majority, a person has to decide which set is right.
 */
export function refusePkiConflicts(spec: ClusterSpec, observed: Observation): void {
  const rotation = currentRotation(spec, observed);
  for (const path of [...SHARED_PATHS, ...CHAIN_PATHS]) {
    const copies = holders(spec, observed).flatMap(({ machine, facts }) => {
      const sha256 = facts.files[path]?.sha256;
      return sha256 === undefined ? [] : [{ name: machine.name, sha256 }];
    });
    if (new Set(copies.map(({ sha256 }) => sha256)).size < 2) continue;
    const found = copies.map(({ name, sha256 }) => `${name} has ${sha256.slice(0, 12)}…`).join(', ');
    if (rotation !== undefined)
      throw unfinishedRotationError(rotation.state, `${path} is not the same on all machines: ${found}`);
    const isOutvoted = outvotedKeys(spec, observed).some((odd) => odd.paths.includes(path) && keySource(observed, odd));
    throw new QuorateError('PKI_CONFLICT', `${path} is not the same on all machines: ${found}`, {
      ...(isOutvoted && { hint: "copy the majority's files: quorate up" }),
    });
  }
}

/** A machine that joins during a rotation gets its files too. */
function rotationSteps(spec: ClusterSpec, observed: Observation, machine: MachineSpec, facts: MachineFacts): Step[] {
  const rotation = currentRotation(spec, observed);
  if (rotation === undefined || rotation.holder === machine.name) return [];
  const held = heldPathsOf(spec, machine);
  const missing = rotation.paths.filter(
    (path) => facts.files[path]?.sha256 !== rotation.files[path]?.sha256 && isRotationFileNeeded(held, path),
  );
  if (missing.length === 0) return [];
  return [
    {
      id: `${machine.name}/rotation-files`,
      lane: machine.name,
      machine: machine.name,
      title: `copy the state of the rotation in progress (${count(missing.length, 'file')})`,
      why: `${rotation.holder} has these files`,
      run: async (ctx, { fleet }) => {
        const from = fleet.machine(rotation.holder);
        for (const path of missing) {
          const content = await from.readFile(ctx, path);
          const mode = rotation.files[path]?.mode ?? 0o600;
          if (content !== undefined) await fleet.machine(machine.name).writeFiles(ctx, [{ path, content, mode }]);
        }
      },
    },
  ];
}

/** SHA-256 of every shared file by path. Undefined unless the machines together hold all of them. */
function establishedSet(spec: ClusterSpec, observed: Observation): ReadonlyMap<string, string> | undefined {
  const set = new Map<string, string>();
  for (const { machine, facts } of holders(spec, observed)) {
    for (const path of heldPathsOf(spec, machine)) {
      const sha256 = facts.files[path]?.sha256;
      if (sha256 !== undefined) set.set(path, sha256);
    }
  }
  return SHARED_PATHS.every((path) => set.has(path)) ? set : undefined;
}

function sharedSteps(spec: ClusterSpec, observed: Observation, machine: MachineSpec, facts: MachineFacts): Step[] {
  const set = establishedSet(spec, observed);
  const named = namedCas(spec).map(({ name }) => chainPath(name));
  const missing = heldPathsOf(spec, machine).filter((path) =>
    set === undefined
      ? SHARED_PATHS.includes(path) || named.includes(path)
      : set.has(path) && facts.files[path]?.sha256 !== set.get(path),
  );
  if (missing.length === 0) return [];
  return [
    {
      id: `${machine.name}/authorities`,
      lane: machine.name,
      machine: machine.name,
      title: `write the cluster's CAs and keys (${count(missing.length, 'file')})`,
      why: missing.some((path) => facts.files[path] !== undefined)
        ? 'an earlier write was interrupted'
        : 'not present yet',
      run: async (ctx, tools) => {
        const files = sharedFiles(await tools.shared(ctx, observed)).filter(({ path }) => missing.includes(path));
        await tools.fleet.machine(machine.name).writeFiles(ctx, files);
      },
    },
  ];
}

/** Running control planes get certificates one after the other, so that a bad certificate affects only one. */
function leafSteps(spec: ClusterSpec, observed: Observation, machine: MachineSpec, facts: MachineFacts): Step[] {
  const wanted = certificatesToIssue(
    spec,
    machine,
    facts.certificates,
    observed.takenAtMs,
    facts.embeddedCas,
    facts.files,
  );
  const lacksConf = machine.role === 'control-plane' && lacksKubeletConf(facts);
  if (wanted.length === 0 && !lacksConf) return [];
  const reasons = new Set(wanted.flatMap(({ problems }) => problems.map(({ detail }) => detail)));
  const isServing = facts.units['kubelet.service']?.active || facts.units['etcd.service']?.active;
  const names = wanted.map(({ expected }) => expected.name);
  return [
    {
      id: `${machine.name}/certificates`,
      lane: isServing ? SERIAL_LANE : machine.name,
      machine: machine.name,
      title:
        names.length === 0
          ? `write ${KUBELET_CONF_PATH}`
          : `issue ${count(names.length, 'certificate')} (${names.join(', ')})`,
      why: [...reasons].slice(0, 3).join('; ') || `${KUBELET_CONF_PATH} is missing or outdated`,
      run: async (ctx, tools) => {
        const leaves = wanted.map(({ expected }) => expected);
        await issueLeafCertificates(ctx, tools, spec, machine, leaves);
        if (isServing) await awaitReloaded(ctx, tools, spec, machine, leaves);
      },
    },
  ];
}

/** True when the kubelet's kubeconfig is missing or trusts outdated CAs. */
function lacksKubeletConf({ files, embeddedCas, certificates }: MachineFacts): boolean {
  const [embedded, ca] = [embeddedCas[KUBELET_CONF_PATH], certificates[certificatePath('ca')]];
  if (files[KUBELET_CONF_PATH] === undefined) return true;
  return embedded !== undefined && ca !== undefined && caBundleDigest(embedded) !== caBundleDigest(ca);
}

/** Writes new certificates, and stops programs that would not reload them. The kubelet restarts those. */
export async function issueLeafCertificates(
  ctx: Context,
  tools: Toolbox,
  spec: ClusterSpec,
  machine: MachineSpec,
  wanted: Parameters<typeof issueCertificates>[2],
): Promise<void> {
  const material = await tools.shared(ctx);
  const files = await issueCertificates(material, spec, wanted, { redactor: ctx.redactor });
  const remote = tools.fleet.machine(machine.name);
  const conf = machine.role === 'control-plane' ? [await renderKubeletConf(ctx, tools, spec, machine)] : [];
  await remote.writeFiles(ctx, [...files, ...conf]);
  if (files.some(({ path }) => path === KUBELET_CLIENT_LINK.target)) {
    await remote.exec(ctx, ['ln', '-sfn', KUBELET_CLIENT_LINK.target, KUBELET_CLIENT_LINK.path]);
  }
  for (const [program, path] of Object.entries(NEEDS_RESTART_TO_RELOAD)) {
    if (!files.some((file) => file.path === path)) continue;
    await signalProgram(ctx, remote, 'TERM', program);
  }
}
