import { createHash } from 'node:crypto';
import type { Observation } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import { type Component, runsThere } from '../../node/component.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import { textFile } from '../../node/file.ts';
import { haproxy, TRUST_ANCHORS_PATH, trustAnchorsOn } from '../../node/load-balancers/haproxy.ts';
import { keepalived } from '../../node/load-balancers/keepalived.ts';
import { nginx } from '../../node/load-balancers/nginx.ts';
import { localApiServerRouting } from '../../node/load-balancers/own-server.ts';
import { certificatePath } from '../../pki/names.ts';
import { ownBalancerType } from '../../spec/network/previous-endpoints.ts';
import { isOurs } from '../../spec/owners.ts';
import { type ClusterSpec, controlPlanes, type MachineSpec } from '../../spec/types.ts';
import { componentSteps, type FileGroupInput, fileGroupInput } from '../files/node-groups.ts';
import { writeManagedFiles } from '../files/written.ts';
import type { Step } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';

/** In starting order. */
const BALANCERS = [haproxy, nginx, keepalived, localApiServerRouting] as const;
/** The CA that HAProxy trusts when it checks /readyz. */
const CA_CERT_PATH = certificatePath('ca');

/** Sets up or removes a machine's load balancer. The cluster CA must exist, or be created by Toolbox.shared. */
export function balancerSteps(
  spec: ClusterSpec,
  observed: Observation,
  machine: MachineSpec,
  lane: string = machine.name,
): Step[] {
  const seen = fileGroupInput(spec, observed, machine);
  if (seen === undefined) return [];
  const input = machine.role === 'loadbalancer' ? withClusterCa(seen) : seen;
  const runs = (component: Component) => runsThere(component, input.whole, machine);
  const type = ownBalancerType(spec);
  const about =
    type === undefined ? localApiServerRouting : { id: 'load-balancer', what: `${type} and keepalived configuration` };
  return [
    // Remove unused components first, keepalived before the rest so that the virtual IP moves away. HAProxy and NGINX
    // would otherwise listen on the same address.
    ...[...BALANCERS].reverse().flatMap((component) => (runs(component) ? [] : componentSteps(input, [component]))),
    ...(runsThere(haproxy, spec, machine)
      ? [...caSteps(spec, observed, machine, input.facts), ...anchorSteps(input, TRUST_ANCHORS_PATH)]
      : []),
    ...componentSteps(input, BALANCERS.filter(runs), about),
  ].map((step) => ({ ...step, lane }));
}

/** The machine as it will be after caSteps. */
export function withClusterCa(input: FileGroupInput): FileGroupInput {
  const { spec, observed, facts } = input;
  const planes = controlPlanes(spec).flatMap(({ name }) => observed.machines[name]?.facts ?? []);
  const [ca] = planes.flatMap(({ certificates, layout }) => certificates[layout.caFile] ?? []);
  if (ca === undefined) return input;
  return { ...input, facts: { ...facts, certificates: { ...facts.certificates, [facts.layout.caFile]: ca } } };
}

/** HAProxy rejects a configuration whose CA file is missing, so a missing file is written before the check. */
export function anchorSteps({ machine: { name }, facts }: FileGroupInput, path: string, id = 'trust-anchors'): Step[] {
  const anchors = trustAnchorsOn(facts);
  if (anchors === undefined || facts.files[path] !== undefined) return [];
  const run: Step['run'] = (ctx, { fleet }) => writeManagedFiles(ctx, fleet.machine(name), [textFile(path, anchors)]);
  const words = { title: 'let HAProxy trust the cluster CA', why: 'it is an intermediate CA' };
  return [{ id: `${name}/${id}`, lane: name, machine: name, ...words, run }];
}

/** True if the machine is not a load balancer, or all of its load balancer units are active. */
export function isLoadBalancerReady(spec: ClusterSpec, observed: Observation, machine: MachineSpec): boolean {
  const units = observed.machines[machine.name]?.facts?.units ?? {};
  const wanted = BALANCERS.filter((one) => runsThere(one, spec, machine)).flatMap((component) => component.units);
  return wanted.every((unit = '') => units[unit]?.active);
}

/** HAProxy needs the CA certificate for its checks. Control planes have it. */
export function caSteps(spec: ClusterSpec, observed: Observation, machine: MachineSpec, facts: MachineFacts): Step[] {
  if (machine.role === 'control-plane') return [];
  const seen = facts.files[CA_CERT_PATH]?.sha256;
  const holder = controlPlanes(spec)
    .map(({ name }) => {
      const { layout, files } = observed.machines[name]?.facts ?? {};
      return { name, path: layout?.caFile ?? '', sha256: files?.[layout?.caFile ?? '']?.sha256 };
    })
    .find(({ sha256 }) => sha256 !== undefined);
  const right = holder?.sha256;
  if (seen !== undefined && (right === undefined || seen === right)) return [];
  return [
    {
      id: `${machine.name}/authority`,
      lane: machine.name,
      machine: machine.name,
      title: "write the cluster's CA certificate",
      why: seen === undefined ? 'not present yet' : 'the control planes have a different CA certificate',
      run: async (ctx, tools) => {
        const copy =
          holder && !isOurs(spec, 'pki') && (await tools.fleet.machine(holder.name).readFile(ctx, holder.path));
        await writeCa(ctx, tools, machine, copy || (await tools.shared(ctx)).cas.ca.certificate, seen);
      },
    },
  ];
}

async function writeCa(
  ctx: Context,
  tools: Toolbox,
  { name, role }: MachineSpec,
  content: string | Uint8Array,
  seen: string | undefined,
): Promise<void> {
  if (createHash('sha256').update(content).digest('hex') === seen) return;
  const machine = tools.fleet.machine(name);
  await machine.writeFiles(ctx, [{ path: CA_CERT_PATH, content, mode: 0o644 }]);
  // HAProxy reads the CA certificate only on start or reload. This is a no-op if HAProxy is not running yet.
  if (seen !== undefined && role === 'loadbalancer')
    await machine.exec(ctx, ['systemctl', 'try-reload-or-restart', 'haproxy.service']);
}
