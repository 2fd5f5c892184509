// Gives a control plane the shared keys of the majority.

import { createHash } from 'node:crypto';
import { connectTo, readOperatorKubeconfig } from '../../cluster/kube/connect.ts';
import type { Observation } from '../../cluster/observed.ts';
import { clusterView } from '../../cluster/view/view.ts';
import type { Context } from '../../core/context.ts';
import { messageOf, QuorateError } from '../../core/errors.ts';
import { count } from '../../core/terminal/format.ts';
import { firstLine } from '../../core/text.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { CA_NAMES, certificatePath, ENCRYPTION_CONFIG_PATH } from '../../pki/names.ts';
import { apiServerPortOf } from '../../spec/owners.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { keySource, type OutvotedKeys, outvotedKeys } from '../certificates/outvoted-keys.ts';
import { awaitComponent } from '../lifecycle/restart-component.ts';
import { restartApi, stopApi } from '../lifecycle/stop-api.ts';
import { stopProgram } from '../machine/processes.ts';
import { SERIAL_LANE, type Step } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';

interface KeyCopy extends OutvotedKeys {
  readonly source: OutvotedKeys['majority'][number];
}

function keyCopies(spec: ClusterSpec, observed: Observation): readonly KeyCopy[] {
  return outvotedKeys(spec, observed).flatMap((odd) => {
    const source = keySource(observed, odd);
    return source === undefined ? [] : { ...odd, source };
  });
}

const keptPath = ({ facts }: KeyCopy, path: string): string => `${path}.${facts.files[path]?.sha256.slice(0, 8)}.old`;

export function copyKeySteps(spec: ClusterSpec, observed: Observation): readonly Step[] {
  return keyCopies(spec, observed).map((copy) => {
    const { machine, paths, source, majority } = copy;
    const { name } = machine;
    const isMemberDown = clusterView(spec, observed).machine(name).member?.isUp === false;
    return {
      id: `${name}/keys`,
      lane: SERIAL_LANE,
      machine: name,
      title: `copy ${count(paths.length, 'shared file')} from ${source.machine.name}, and restart its API server`,
      why: `its keys differ from those of ${majority.map((one) => one.machine.name).join(', ')}`,
      details: paths.map((path) => `keep its ${path} as ${keptPath(copy, path)}`),
      disruption: { machine: name, kind: 'restart' },
      run: (ctx, tools) => copyKeys(ctx, tools, copy, isMemberDown),
    };
  });
}

/** The manifests stay aside until all files are written, so the next run finishes an interrupted one. */
async function copyKeys(ctx: Context, tools: Toolbox, copy: KeyCopy, isMemberDown: boolean): Promise<void> {
  const { machine, paths, source } = copy;
  const remote = tools.fleet.machine(machine.name);
  const files = await Promise.all(paths.map((path) => readVoted(ctx, tools.fleet, source, path)));
  const kept = await Promise.all(paths.map((path) => readVoted(ctx, tools.fleet, copy, path)));
  await stopApi(ctx, tools, machine.name, 'aside');
  try {
    // Until it stopped, its API server could encrypt more Secrets.
    await requireReadableSecrets(ctx, tools.fleet, copy);
    const old = kept.map(({ path, content }) => ({ path: keptPath(copy, path), content, mode: 0o600 }));
    await remote.writeFiles(ctx, old);
    await remote.writeFiles(ctx, files);
    // etcd reads its CA only at its start.
    if (isMemberDown && paths.includes(certificatePath('etcd/ca'))) await stopProgram(ctx, remote, 'etcd');
  } finally {
    if (!ctx.signal.aborted) await restartApi(ctx, remote);
  }
  // A later phase replaces the certificates that another CA has issued.
  const hasNewCa = CA_NAMES.some((name) => paths.includes(certificatePath(name)));
  if (!hasNewCa && !isMemberDown) await awaitComponent(ctx, tools, machine.name, 'kube-apiserver');
}

async function readVoted(ctx: Context, fleet: Fleet, { machine, facts }: KeyCopy['source'], path: string) {
  const content = await fleet.machine(machine.name).readFile(ctx, path);
  const seen = facts.files[path];
  if (content !== undefined && createHash('sha256').update(content).digest('hex') === seen?.sha256)
    return { path, content, mode: seen.mode };
  throw new QuorateError('PKI_CONFLICT', `${path} has just changed on ${machine.name}`, {
    hint: 'run the same command again',
  });
}

/** Throws PKI_CONFLICT before a key is replaced without which a Secret cannot be decrypted. */
export async function refuseLostSecrets(ctx: Context, fleet: Fleet, observed: Observation): Promise<void> {
  for (const copy of keyCopies(fleet.spec, observed)) await requireReadableSecrets(ctx, fleet, copy);
}

async function requireReadableSecrets(ctx: Context, fleet: Fleet, { machine, paths, source }: KeyCopy): Promise<void> {
  if (!paths.includes(ENCRYPTION_CONFIG_PATH)) return;
  try {
    await listSecrets(ctx, fleet, source.machine);
  } catch (cause) {
    throwIfAborted(ctx);
    const why = `${source.machine.name} cannot list the Secrets: ${firstLine(messageOf(cause))}`;
    throw new QuorateError('PKI_CONFLICT', `Secrets may need the encryption key of ${machine.name}: ${why}`, {
      hint: 'keep both keys, as docs/runbooks/machines-disagree.md describes; then: quorate up',
      cause,
    });
  }
}

/** A list fails at a value that the API server cannot decrypt. */
async function listSecrets(ctx: Context, fleet: Fleet, { address: host }: MachineSpec): Promise<void> {
  const kubeconfig = await readOperatorKubeconfig(ctx, fleet);
  const kube = await connectTo(ctx, fleet, kubeconfig, { host, port: apiServerPortOf(fleet.spec) });
  const headers = { accept: 'application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1' };
  await kube.request('list Secrets', '/api/v1/secrets', { headers });
}

/** The cluster after copyKeySteps. */
export function withCopiedKeys(spec: ClusterSpec, observed: Observation): Observation {
  const machines = keyCopies(spec, observed).map(({ machine: { name }, facts, paths, source }) => {
    const copied = <T>(all: Readonly<Record<string, T>>) =>
      Object.fromEntries(Object.entries(all).filter(([path]) => paths.includes(path)));
    const files = { ...facts.files, ...copied(source.facts.files) };
    const certificates = { ...facts.certificates, ...copied(source.facts.certificates) };
    return [name, { ...observed.machines[name], facts: { ...facts, files, certificates } }];
  });
  return { ...observed, machines: { ...observed.machines, ...Object.fromEntries(machines) } };
}
