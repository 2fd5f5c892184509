import { isSameTaint, nodeLabels, nodeTaints, unwantedLabelsAndTaints } from '../../node/kubelet/node-labels.ts';
import type { MachineSpec, Taint } from '../../spec/types.ts';
import { httpStatus, type KubeClient } from '../kube/client.ts';
import { mergePatch } from '../kube/resources.ts';
import type { ObservedNode } from '../observed-kube.ts';

const CONFLICT = 409;
/** Kubelets and controllers update a new node constantly, so conflicts are retried from a fresh read. */
const ATTEMPTS = 10;

/** What is to change on a node. */
export interface NodePatch {
  /** null removes a label. */
  readonly labels?: Readonly<Record<string, string | null>>;
  /** Taints to set; one of the same key and effect is replaced. */
  readonly taints?: readonly Taint[];
  /** Taints to remove, by key and effect. */
  readonly withoutTaints?: readonly Pick<Taint, 'key' | 'effect'>[];
  /** Set once. The API refuses to change it. */
  readonly providerID?: string;
}

/** Changes labels and taints of a node; what others have set stays. Throws KUBE_FAILED or API_UNREACHABLE. */
export async function patchNode(kube: KubeClient, name: string, marks: NodePatch): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await patchOnce(kube, name, marks);
    } catch (error) {
      if (attempt >= ATTEMPTS || httpStatus(error) !== CONFLICT) throw error;
    }
  }
}

async function patchOnce(kube: KubeClient, name: string, marks: NodePatch): Promise<void> {
  const { labels = {}, taints = [], withoutTaints = [] } = marks;
  // A strategic merge keys taints by key alone and would drop one of two effects, so the list is merged here. The
  // resourceVersion turns a concurrent change into a conflict instead of a lost update.
  const node = await kube.get('Node', { name });
  const replaced = [...taints, ...withoutTaints];
  const kept = (node.spec?.taints ?? []).filter(
    ({ key, effect }) => !replaced.some((taint) => taint.key === key && taint.effect === effect),
  );
  const body = {
    metadata: { labels, resourceVersion: node.metadata?.resourceVersion },
    spec: { taints: [...kept, ...taints], ...(node.spec?.providerID ? {} : { providerID: marks.providerID }) },
  };
  await kube.patch(`label node ${name}`, 'Node', { name }, mergePatch(body));
}

/** What differs from a node's role and from cluster.yaml, as `kubectl label` and `kubectl taint` write it. */
export interface LabelTaintDrift {
  readonly missing: readonly string[];
  readonly unwanted: readonly string[];
}

/**
 * Undefined if labels and taints are correct. Those set by others are kept, unless they contradict the machine's role.
 */
export function labelTaintDrift(machine: MachineSpec, node: ObservedNode): LabelTaintDrift | undefined {
  const { labels, taints } = unwantedLabelsAndTaints(machine, node.labels);
  const missing = [
    ...Object.entries(nodeLabels(machine)).flatMap(([key, value]) => (node.labels[key] === value ? [] : [key])),
    ...(machine.providerID !== undefined && node.providerID === undefined ? ['providerID'] : []),
    ...nodeTaints(machine)
      .filter((wanted) => {
        const taint = node.taints.find((one) => isSameTaint(one, wanted));
        return taint === undefined || (taint.value ?? '') !== (wanted.value ?? '');
      })
      .map(taintText),
  ];
  const unwanted = [
    ...labels.filter((key) => key in node.labels),
    ...taints.filter((taint) => node.taints.some((one) => isSameTaint(one, taint))).map(taintText),
  ];
  return missing.length + unwanted.length === 0 ? undefined : { missing, unwanted };
}

/** `missing: a, b; unwanted: c` */
export function describeLabelTaintDrift({ missing, unwanted }: LabelTaintDrift): string {
  const part = (title: string, marks: readonly string[]) =>
    marks.length === 0 ? [] : [`${title}: ${marks.join(', ')}`];
  return [...part('missing', missing), ...part('unwanted', unwanted)].join('; ');
}

function taintText({ key, effect }: Taint): string {
  return `${key}:${effect}`;
}
