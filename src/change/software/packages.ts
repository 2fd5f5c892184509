import { unbundledPackages } from '../../artifacts/bundle/format.ts';
import type { BundleOpener } from '../../artifacts/bundle/open.ts';
import { readMachineFacts } from '../../cluster/machines/machine-facts.ts';
import type { Observation } from '../../cluster/observed.ts';
import { clusterView } from '../../cluster/view/view.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { count } from '../../core/terminal/format.ts';
import { distributionOf } from '../../machines/packages/distribution.ts';
import { installPackages, missingPackages } from '../../machines/packages/packages.ts';
import { runsThere } from '../../node/component.ts';
import { proxyVariables } from '../../node/containerd/proxy.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import { nodeBalancer } from '../../node/load-balancers/node-balancer.ts';
import { balancerHosts, ownBalancerType } from '../../spec/network/previous-endpoints.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import type { Step } from '../plan/step.ts';

/** Installs missing Debian packages: quorate's own, which a new local machine has already, then spec.hostPackages. */
export function packageSteps(spec: ClusterSpec, observed: Observation, machine: MachineSpec): Step[] {
  const { name } = machine;
  const { facts } = clusterView(spec, observed).machine(name);
  if (!facts && observed.machines[name]?.state !== 'absent') return [];
  const own = facts ? missingOwn(spec, machine, facts) : [];
  const listed = missingListed(spec, facts).filter((one) => !own.includes(one));
  const groups = [
    { id: 'packages', packages: own, why: 'not installed', isListed: false },
    { id: 'host-packages', packages: listed, why: 'in spec.hostPackages, and not installed', isListed: true },
  ];
  return groups
    .filter(({ packages }) => packages.length > 0)
    .map(
      ({ id, packages, why, isListed }): Step => ({
        id: `${name}/${id}`,
        lane: name,
        machine: name,
        title: `install ${count(packages.length, 'package')} (${packages.join(', ')})`,
        why,
        run: async (ctx, { fleet, bundle }) => {
          const remote = fleet.machine(name);
          const system = facts ?? (await readMachineFacts(ctx, remote));
          await installPackages(ctx, remote, system, packages, proxyVariables(spec), bundle, { isListed });
        },
      }),
    );
}

function missingOwn(spec: ClusterSpec, machine: MachineSpec, facts: MachineFacts): readonly string[] {
  const type = ownBalancerType(spec);
  const isBalancer = balancerHosts(spec).some(({ name }) => name === machine.name);
  return missingPackages(facts, {
    ...(isBalancer ? { balancer: type } : {}),
    hasNodeBalancer: runsThere(nodeBalancer, spec, machine),
    isControlPlane: machine.role === 'control-plane',
    hasBucket: spec.etcd.snapshots.s3 !== undefined,
  });
}

function missingListed({ hostPackages = [] }: ClusterSpec, facts: MachineFacts | undefined): readonly string[] {
  return hostPackages.filter((name) => !facts?.packages.includes(name));
}

/** Throws BUNDLE_UNFIT if a machine needs a package of spec.hostPackages that the bundle lacks. */
export async function requireBundledPackages(
  ctx: Context,
  bundle: BundleOpener | undefined,
  spec: ClusterSpec,
  observed: Observation,
): Promise<void> {
  if (bundle === undefined) return;
  for (const { name } of spec.machines) {
    const facts = observed.machines[name]?.facts;
    const missing = missingListed(spec, facts);
    if (!facts || missing.length === 0) continue;
    const { dir, sums } = await bundle(ctx);
    const system = `${facts.os.id}-${facts.os.versionId}`;
    const packages = unbundledPackages(sums, system, missing);
    if (packages.length === 0) continue;
    const text = `the bundle ${dir} lacks ${packages.join(', ')} for ${name} (${system}), which spec.hostPackages lists`;
    const byHand = distributionOf(facts.os).installHint(packages);
    throw new QuorateError('BUNDLE_UNFIT', text, {
      hint: `make the bundle again with this cluster.yaml: quorate artifacts bundle DIR --for ${system}; or on ${name}: ${byHand}`,
      data: { file: dir, machine: name, packages },
    });
  }
}
