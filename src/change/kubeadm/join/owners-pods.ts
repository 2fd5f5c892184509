// The owner's static pods. What every control plane has, a new one gets, with the settings that it mounts.
import { ownersEndpoint } from '../../../cluster/failover/owners-endpoint.ts';
import type { Observed } from '../../../cluster/observed.ts';
import { isReady, podsOnNode } from '../../../cluster/pods/pods.ts';
import { isMember } from '../../../cluster/view/kubeadm-joins.ts';
import type { Context } from '../../../core/context.ts';
import { hasCode } from '../../../core/errors.ts';
import { waitFor } from '../../../core/time/wait.ts';
import type { Fleet } from '../../../machines/fleet.ts';
import { isOurs } from '../../../spec/owners.ts';
import { type ClusterSpec, controlPlanes } from '../../../spec/types.ts';
import type { StepDetail } from '../../plan/step.ts';
import type { Toolbox } from '../../plan/toolbox.ts';
import { STATIC_PODS } from '../differences.ts';
import { forHost } from '../for-host.ts';
import { readFiles } from '../host.ts';
import { copyFiles, hostPathsOf } from './join-files.ts';
import type { Join } from './run-join.ts';

const BALANCER_POD = /kube-vip|haproxy|keepalived|nginx/;
/** Settings, and not the system's files, the cluster's keys or a pod's data. */
const SETTINGS =
  /^\/(usr\/local\/)?etc\/(?!ssl|pki|ca-cert|localtime|hosts|resolv|machine-id|kubernetes\/?$|kubernetes\/(pki|manifests|((super-)?admin|kubelet|scheduler|controller-manager)\.conf$))./;
const OWN_PLACE = /^\/(opt|srv|usr\/local|root|home)\//;

/** Enough to pull a small image. */
const START_MS = 90_000;

/** By name. `some`: pods that a control plane lacks, which stay where they are. Pure. */
export function ownersPods(spec: ClusterSpec, observed: Observed): { readonly all: string[]; readonly some: string[] } {
  const lists = controlPlanes(spec).flatMap(({ name }) => {
    const layout = observed.machines[name]?.facts?.layout;
    return layout?.apiServer && isMember(observed, name) ? [Object.keys(layout.staticPods)] : [];
  });
  const names = [...new Set(lists.flat())].filter(
    (name) => !STATIC_PODS.some((own) => own === name) && !(isOurs(spec, 'balancer') && BALANCER_POD.test(name)),
  );
  const isShared = (name: string) => BALANCER_POD.test(name) || lists.every((list) => list.includes(name));
  return { all: names.filter(isShared), some: names.filter((name) => !isShared(name)) };
}

export function describeOwnersPods(spec: ClusterSpec, observed: Observed): StepDetail[] {
  const { all, some } = ownersPods(spec, observed);
  return [
    ...(all.length > 0
      ? [{ warning: `new control planes get your static pods, without their data: ${all.join(', ')}` }]
      : []),
    ...(some.length > 0
      ? [{ warning: `new control planes do not get the static pods that only some have: ${some.join(', ')}` }]
      : []),
  ];
}

export async function copyOwnersPods(
  ctx: Context,
  fleet: Fleet,
  { machine, model, device, pods = [] }: Join,
): Promise<void> {
  const [host, source] = [fleet.machine(machine.name), fleet.machine(model.machine.name)];
  const paths = pods.flatMap((name) => model.facts.layout.staticPods[name] ?? []);
  for (const manifest of await readFiles(ctx, source, paths)) {
    const volumes = hostPathsOf([manifest]);
    const mounts = volumes.filter(
      ({ path, type }) => SETTINGS.test(path) || (OWN_PLACE.test(path) && type?.startsWith('File')),
    );
    const settings = await readFiles(
      ctx,
      source,
      mounts.map(({ path }) => path),
    );
    if (settings.some(({ content }) => /^\s*unicast_peer/m.test(content))) {
      const text = `${host.name} did not get ${manifest.path}: keepalived lists its peers, so add ${host.address} on every machine`;
      ctx.emit('warning', { text, isLeftUndone: true });
      continue;
    }
    for (const { path } of volumes.filter((one) => OWN_PLACE.test(one.path) && !mounts.includes(one)))
      ctx.emit('warning', {
        text: `${host.name} did not get ${path}, which ${manifest.path} mounts`,
        isLeftUndone: true,
      });
    const from = { ...model.machine, interface: model.facts.interface };
    const wanted = [...settings, manifest].map((file) => {
      // A list of backends has the model's address too, which must stay.
      const address = file === manifest ? host.address : from.address;
      return { ...file, content: forHost(file.content, from, { name: host.name, address, interface: device }) };
    });
    const present = await readFiles(
      ctx,
      host,
      wanted.map(({ path }) => path),
    );
    const files = wanted.filter((file) => !present.some(({ path }) => path === file.path));
    await copyFiles(ctx, host, {
      files,
      directories: volumes.flatMap(({ path, type }) => (type === 'Directory' ? path : [])),
    });
  }
}

/** For control planes that have just got files of other hosts. Only warns: the pods may have failed there too. */
export async function awaitOwnersPods(ctx: Context, tools: Toolbox, names: readonly string[]): Promise<void> {
  const { spec, machines } = tools.fleet;
  const planes = machines.filter(({ role }) => role === 'control-plane');
  let problems: string[] = [];
  const probe = async () => {
    const observed = await tools.observe(ctx, [], planes);
    const serving = ownersEndpoint(spec, observed)?.machines.filter(({ name }) => names.includes(name)) ?? [];
    problems = serving.flatMap(({ faults }) => faults.flatMap(({ kind, text }) => (kind ? text : [])));
    for (const name of names) {
      const { staticPods = {}, node } = observed.machines[name]?.facts?.layout ?? {};
      const wanted = Object.keys(staticPods).filter((pod) => !STATIC_PODS.some((own) => own === pod));
      if (wanted.length === 0 || node?.kubeconfig === undefined) continue;
      const ready = (await podsOnNode(await tools.kube(ctx), name))
        .filter(isReady)
        .map(({ metadata }) => metadata?.name);
      problems.push(
        ...wanted.flatMap((pod) => (ready.includes(`${pod}-${name}`) ? [] : `${pod}-${name} is not ready`)),
      );
    }
    return problems.length === 0 || problems.join(', ');
  };
  const condition = `your static pods and load balancer run on ${names.join(', ')}`;
  try {
    await waitFor(ctx, { condition, deadlineMs: START_MS, intervalMs: 2_000 }, probe);
  } catch (error) {
    if (ctx.signal.aborted || !hasCode(error, 'WAIT_TIMED_OUT')) throw error;
    ctx.emit('warning', {
      text: `${problems.join(', ') || error.message}; next: quorate diagnose`,
      isLeftUndone: true,
    });
  }
}
