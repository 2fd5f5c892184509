import type { BundleOpener } from '../../artifacts/bundle/open.ts';
import { pullArtifacts } from '../../artifacts/pull.ts';
import { readNamedCas } from '../../cluster/certificates/files.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import { awaitKube } from '../../cluster/kube/connect.ts';
import { probeApiServer } from '../../cluster/kube/probe.ts';
import { observe } from '../../cluster/observe/observe.ts';
import type { Observation } from '../../cluster/observed.ts';
import { once } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { FORMED_PATH } from '../../node/paths.ts';
import { CHAIN_PATHS, KUBELET_CONF_PATH, SHARED_PATHS } from '../../pki/names.ts';
import {
  generateSharedMaterial,
  heldPathsOf,
  machinesWithSharedPki,
  parseSharedMaterial,
  type SharedMaterial,
  sharedPathsOf,
} from '../../pki/shared.ts';
import { apiServerPortOf, isOurs, requireLevel } from '../../spec/owners.ts';
import { outvotedKeys } from '../certificates/outvoted-keys.ts';
import type { Evidence } from '../plan/irreversible.ts';
import type { ChangeMode } from '../plan/modes.ts';
import { RunState } from '../plan/run-state.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { checkQuorumGate } from './gate.ts';
import { API_DEADLINE_MS } from './observer.ts';

export interface ToolboxOptions {
  /** Tried before downloading. */
  readonly bundle?: BundleOpener;
}

export function createToolbox(
  fleet: Fleet,
  options: ToolboxOptions = {},
  mode?: ChangeMode,
  evidence?: Evidence,
): Toolbox {
  const shared = once((ctx: Context, observed?: Observation) => loadShared(ctx, fleet, observed));
  const ca = once(async (ctx: Context) =>
    isOurs(fleet.spec, 'pki') ? (await shared(ctx)).cas.ca.certificate : readCa(ctx, fleet),
  );
  const observeFleet: Toolbox['observe'] = (ctx, parts, machines = fleet.machines) =>
    observe(ctx, { ...fleet, machines }, { parts });
  return {
    fleet,
    run: new RunState(mode, evidence),
    artifacts: (ctx, wanted) => pullArtifacts(ctx, wanted, { ...options, registries: fleet.spec.registries }),
    bundle: options.bundle,
    shared,
    kube: sharedClient((ctx) => awaitKube(ctx, fleet, API_DEADLINE_MS)),
    startingKube: sharedClient((ctx) => awaitKube(ctx, fleet, API_DEADLINE_MS, 'starting')),
    observe: observeFleet,
    checkQuorumGate: (ctx, what, disruption) =>
      checkQuorumGate(ctx, { fleet, observe: observeFleet }, what, disruption),
    probe: async (ctx, host) => probeApiServer(ctx, fleet, { host, port: apiServerPortOf(fleet.spec) }, await ca(ctx)),
  };
}

/** Parallel steps share one connection. */
function sharedClient(connect: Toolbox['kube']): Toolbox['kube'] {
  let client: Promise<KubeClient> | undefined;
  const start = (ctx: Context): Promise<KubeClient> =>
    connect(ctx).catch((error: unknown) => {
      client = undefined;
      throw error;
    });
  return async (ctx) => {
    client ??= start(ctx);
    const used = client;
    const connected = await used;
    if (!connected.isBroken()) return connected;
    if (client === used) client = start(ctx);
    return client;
  };
}

/** The CA certificate of any machine. Throws MACHINE_UNREACHABLE. */
async function readCa(ctx: Context, fleet: Fleet): Promise<string> {
  const { machines } = await observe(ctx, fleet, { parts: [] });
  const [pem] = Object.values(machines).flatMap(({ facts }) => facts?.certificates[facts.layout.caFile] ?? []);
  if (pem !== undefined) return pem;
  throw new QuorateError('MACHINE_UNREACHABLE', `no reachable machine of ${fleet.spec.name} has the CA certificate`);
}

/** Loads the cluster's CAs and keys from the machines, or generates them for a new cluster. */
async function loadShared(ctx: Context, fleet: Fleet, seen?: Observation): Promise<SharedMaterial> {
  // The keys of a kubeadm cluster look incomplete here, and must never be generated.
  requireLevel(fleet.spec, 'built', "issuing certificates from quorate's own keys");
  // Machines may have been started since the run began.
  const observed = seen ?? (await observe(ctx, fleet, { parts: [] }));
  const outvoted = outvotedKeys(fleet.spec, observed).map(({ machine }) => machine.name);
  const machines = machinesWithSharedPki(fleet.spec).flatMap((machine) => {
    const facts = observed.machines[machine.name]?.facts;
    const isComplete = facts && sharedPathsOf(fleet.spec, machine).every((path) => facts.files[path] !== undefined);
    if (!isComplete || outvoted.includes(machine.name)) return [];
    return [{ name: machine.name, paths: heldPathsOf(fleet.spec, machine).filter((path) => path in facts.files) }];
  });
  const holderOf = (path: string) => machines.find(({ paths }) => paths.includes(path))?.name;
  if (!SHARED_PATHS.every(holderOf)) {
    refuseNewKeys(fleet, observed);
    return generateSharedMaterial(ctx, Date.now(), fleet.spec, await readNamedCas(fleet.spec));
  }
  const entries = await Promise.all(
    [...SHARED_PATHS, ...CHAIN_PATHS.filter(holderOf)].map(
      async (path): Promise<[string, Uint8Array | undefined]> => [
        path,
        await fleet.machine(holderOf(path) ?? '').readFile(ctx, path),
      ],
    ),
  );
  return parseSharedMaterial(Object.fromEntries(entries), ctx);
}

/** Throws MACHINE_UNREACHABLE if a machine may have the keys, and PKI_LOST if there has been a cluster. */
function refuseNewKeys(fleet: Fleet, observed: Observation): void {
  const unreachable = machinesWithSharedPki(fleet.spec).filter(
    ({ name }) => observed.machines[name]?.facts === undefined,
  );
  if (unreachable.length > 0) {
    const names = unreachable.map(({ name }) => name).join(', ');
    throw new QuorateError(
      'MACHINE_UNREACHABLE',
      `${names}: no answer, so cannot check whether the cluster already has keys`,
      {
        hint: 'start the machine, or remove it from cluster.yaml if there has never been a cluster',
      },
    );
  }
  const former = fleet.machines.filter(({ name, role }) => {
    const facts = observed.machines[name]?.facts;
    const hasJoined = role === 'worker' && facts?.files[KUBELET_CONF_PATH] !== undefined;
    return facts?.hasEtcdData || facts?.files[FORMED_PATH] !== undefined || hasJoined;
  });
  if (former.length === 0) return;
  const names = former.map(({ name }) => name).join(', ');
  throw new QuorateError(
    'PKI_LOST',
    `${names}: part of a cluster, but the reachable machines do not have all of the cluster keys`,
  );
}
