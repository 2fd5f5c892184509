// The owner's static pods. What every control plane has, a new one gets, with the settings that it mounts.
import type { Observed } from '../../cluster/observe/observed.ts';
import type { Context } from '../../core/context.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { isOurs } from '../../spec/owners.ts';
import { type ClusterSpec, controlPlanes } from '../../spec/types.ts';
import type { StepDetail } from '../step.ts';
import { STATIC_PODS } from './differences.ts';
import { readFiles, type TextFile } from './host.ts';
import { copyFiles, hostPathsOf } from './join-files.ts';
import { isMember } from './machines.ts';
import { forHost } from './node-software.ts';
import type { Join } from './run-join.ts';

const BALANCER_POD = /kube-vip|haproxy|keepalived|nginx/;
/** Settings, and not the system's files, the cluster's keys or a pod's data. */
const SETTINGS =
  /^\/(usr\/local\/)?etc\/(?!ssl|pki|ca-cert|localtime|hosts|resolv|machine-id|kubernetes\/?$|kubernetes\/(pki|manifests|[a-z-]+\.conf$))./;
const OWN_PLACE = /^\/(opt|srv|usr\/local|root|home)\//;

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

/** A file of the model's balancer, for a machine that must not take the virtual IP at once. Pure. */
export function asStandby(file: TextFile, from?: string, to = from): TextFile {
  const device = /(\binterface\s+|name: vip_interface\s+value: ["']?)([\w.@-]+)/g;
  // Only the first control plane has super-admin.conf.
  const content = file.content
    .replace(/\bstate MASTER\b/, 'state BACKUP')
    .replaceAll('/super-admin.conf', '/admin.conf')
    .replace(device, (all, before: string, name: string) => (name === from ? `${before}${to}` : all));
  return { ...file, content };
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
      ctx.emit('warning', { text });
      continue;
    }
    for (const { path } of volumes.filter((one) => OWN_PLACE.test(one.path) && !mounts.includes(one)))
      ctx.emit('warning', { text: `${host.name} did not get ${path}, which ${manifest.path} mounts` });
    // A list of backends has the model's address too, which must stay.
    const wanted = [...settings, forHost(manifest, source, host)].map((file) =>
      asStandby(file, model.facts.interface, device),
    );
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
