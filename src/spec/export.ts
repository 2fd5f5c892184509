import type * as z from 'zod';
import { writeYaml } from '../core/formats/yaml.ts';
import { hostPort } from '../core/network/host-port.ts';
import { podSubnets, serviceSubnets } from './network/dual-stack.ts';
import { formerValuesOf, withFields } from './omitted-fields.ts';
import { machine as machineSchema } from './schema/machine.ts';
import { fieldsOf, notesOf } from './schema/notes.ts';
import { specSchema } from './schema.ts';
import { applicationSettings } from './settings/applications.ts';
import { withoutValues } from './settings/charts.ts';
import { fencingPolicy } from './settings/fencing.ts';
import { withoutContent } from './settings/host-settings.ts';
import { VARIABLE } from './syntax.ts';
import type { ClusterSpec, MachineSpec } from './types.ts';
import { isMap } from './yaml/values.ts';

const MIB = 2 ** 20;

/**
 * A complete cluster.yaml with all addresses and defaults, for operators who lack the file. The same specification
 * always gives the same text, and the text gives the same specification.
 */
export function clusterFileText(spec: ClusterSpec): string {
  const written = { spec: asWritten(spec) };
  const file = {
    apiVersion: 'quorate/v1alpha1',
    kind: 'Cluster',
    metadata: { name: spec.name },
    spec: exportedFields(specSchema, withFields(written, formerValuesOf(written)).spec),
  };
  return writeYaml(file, { tagged: VARIABLE });
}

/** Keeps what the schema declares, in its order: to reorder the schema changes the text on control planes. */
function exportedFields(schema: z.core.$ZodType, value: unknown): unknown {
  const fields = fieldsOf(schema);
  if (fields.length === 0 || !isMap(value)) return value;
  const exported = fields.filter(([, field]) => notesOf(field).isExported !== false);
  return Object.fromEntries(exported.map(([name, field]) => [name, exportedFields(field, value[name])]));
}

/** Undoes the conversions of resolve.ts, and leaves out contents that may be secret. */
function asWritten(spec: ClusterSpec): object {
  const { endpoint, networking, loadBalancer, monitoring } = spec;
  const { authority, port, name, vip } = endpoint;
  return {
    ...spec,
    controlPlaneEndpoint: name === undefined ? authority : hostPort(name, port),
    previousEndpoints: spec.previousEndpoints?.map(({ authority, type }) => ({ endpoint: authority, type })),
    networking: {
      ...networking,
      podSubnet: podSubnets(networking) || undefined,
      serviceSubnet: serviceSubnets(networking),
      cilium: networking.cni === 'cilium' ? networking.cilium : undefined,
    },
    loadBalancer: {
      ...loadBalancer,
      type: endpoint.isRoundRobin ? 'none' : loadBalancer.type,
      virtualIP: name && vip,
    },
    fencing: fencingPolicy(spec.fencing),
    // Clusters created before the monitoring field existed store this text on their control planes without the field.
    monitoring: Object.values(monitoring).some(Boolean) ? monitoring : undefined,
    ...applicationSettings(spec),
    allowSchedulingOnControlPlanes: spec.machines.some(({ takesWorkloads }) => takesWorkloads) || undefined,
    hostFiles: spec.hostFiles?.map(withoutContent),
    addons: spec.addons?.map(withoutValues),
    machines: spec.machines.map((machine) => exportedFields(machineSchema, machineAsWritten(machine))),
  };
}

function machineAsWritten(machine: MachineSpec): object {
  const { labels, taints, local } = machine;
  const sorted = Object.entries(labels).sort(([a], [b]) => (a < b ? -1 : 1));
  return {
    ...machine,
    labels: sorted.length === 0 ? undefined : Object.fromEntries(sorted),
    taints: taints.length === 0 ? undefined : taints.map(({ key, value, effect }) => ({ key, value, effect })),
    // Fractions of a MiB are exact in binary and in decimal.
    local: local && { ...local, memory: local.memoryBytes === undefined ? undefined : `${local.memoryBytes / MIB}MiB` },
  };
}
