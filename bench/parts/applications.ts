// What applications notice when a control plane, and then a worker, loses power.
import { readFile } from 'node:fs/promises';
import { pullArtifacts } from '../../src/artifacts/pull.ts';
import type { Context } from '../../src/core/context.ts';
import type { Fleet } from '../../src/machines/fleet.ts';
import type { Seed } from '../../src/node/addons/addon.ts';
import { gateway } from '../../src/node/addons/gateway/gateway.ts';
import { localPath } from '../../src/node/addons/local-path/local-path.ts';
import { metallb } from '../../src/node/addons/metallb/metallb.ts';
import { isUpstreamPatch, parseManifest, patchUpstream } from '../../src/node/addons/upstream.ts';
import { type ClusterSpec, type MachineSpec, machinesOf } from '../../src/spec/types.ts';
import { lostLeases, OPERATORS } from '../../test/support/applications/operators.ts';
import { type Admin, adminOf } from '../../test/support/clients/admin.ts';
import { deployApplications } from '../../test/support/faults/dead-worker/applications.ts';
import { startClients } from '../../test/support/faults/dead-worker/clients.ts';
import { denyByDefault } from '../../test/support/faults/dead-worker/policies.ts';
import { measurePowerLoss } from '../../test/support/faults/dead-worker/power-loss.ts';
import { until } from '../../test/support/wait.ts';
import { watchFinish } from '../finish-line.ts';
import { providerOf } from '../machines.ts';
import { runQuorate, writeClusterFile } from '../quorate.ts';
import { type Figures, say } from '../report.ts';
import { type BenchCluster, benchCluster } from '../spec.ts';
import type { Tool } from '../tool.ts';

/** The measurement shows what flannel does with NetworkPolicies. */
const WITH_POLICIES = { networking: { unenforcedPolicies: 'accept' } };

export const withAddons = (tool: Tool): BenchCluster =>
  benchCluster({
    ...tool,
    isDemo: true,
    hasGateway: true,
    ...(tool.name === 'quorate' && tool.cni !== 'cilium' && { more: WITH_POLICIES }),
  });

/** Gives a running cluster the add-ons, whose images its machines have. Leaves a worker without power. */
export async function measureApplications(ctx: Context, fleet: Fleet, tool: Tool): Promise<Figures> {
  say('  installing the add-ons');
  const { spec, yaml } = withAddons(tool);
  const admin = adminOf(ctx, { ...fleet, spec });
  if (tool.program) {
    writeClusterFile(yaml);
    await runQuorate(ctx, ['up', '--yes'], [0], tool.program);
  } else {
    // Traefik's retries are ordinary settings, so the tuned cluster has them too.
    await installAddons(admin, tool.name === 'tuned' ? { ...spec, applicationFailover: 'fast' } : spec);
  }
  return measureLosses(admin, tool);
}

/** Leaves a worker without power. */
export async function measureLosses(admin: Admin, tool: Tool): Promise<Figures> {
  const operators = await measureOperators(admin, tool);
  say('  deploying the applications');
  const victim = await deployApplications(admin);
  const clients = await startClients(admin);
  await denyByDefault(admin, clients);
  say(`  ${victim} loses power`);
  return { ...(await measurePowerLoss(admin, clients, victim).finally(clients.stop)), ...operators };
}

async function measureOperators(admin: Admin, tool: Tool): Promise<Figures> {
  const { ctx, fleet } = admin;
  const victim = fleet.spec.machines.find(({ name }) => name === 'cp2') as MachineSpec;
  const node = machinesOf(fleet.spec, 'worker')[0]?.name;
  say(`  ${victim.name} reboots`);
  const rebooted = await lostLeases(admin, victim, () => tool.reboot(ctx, fleet, victim), node);
  say(`  ${victim.name} loses power`);
  const killed = await lostLeases(admin, victim, () => providerOf(fleet).kill(ctx, fleet.spec, victim), node);
  say(`  ${killed} operators lost their lease, and ${rebooted} in the reboot`);
  await providerOf(fleet).start(ctx, fleet.spec, victim);
  await watchFinish(ctx, fleet);
  return {
    [`operators that lose their lease with their API server, of ${OPERATORS}`]: killed,
    'the same in a planned reboot': rebooted,
  };
}

/** kubeadm has none, so its cluster gets quorate's. */
async function installAddons({ ctx, apply }: Admin, spec: ClusterSpec): Promise<void> {
  const objects = [metallb, localPath, gateway].flatMap((addon) => addon.objects(spec, { caCertificate: '' }));
  const files = await pullArtifacts(ctx, [...new Set(objects.filter(isUpstreamPatch).map(({ upstream }) => upstream))]);
  const manifest = (await Promise.all(files.map(({ path }) => readFile(path, 'utf8')))).flatMap(parseManifest);
  const complete = objects.map((one) => (isUpstreamPatch(one) ? patchUpstream(manifest, one) : one) as Partial<Seed>);
  // MetalLB's controller creates its own key.
  const plain = complete.flatMap(({ seed, ...object }) => (seed?.randomKey ? [] : [object]));
  await until('the add-ons are applied', () => apply(...plain).then(() => true), { everyMs: 2000 });
}
