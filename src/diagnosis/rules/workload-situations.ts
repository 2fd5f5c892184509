// Failures that occur while etcd is healthy, each with the command that fixes it.

import { createHash } from 'node:crypto';
import { admissionWorkaround } from '../../cluster/admission/admission.ts';
import { adviceFor } from '../../cluster/advice/advice.ts';
import { repairWith, repairWithUp } from '../../cluster/advice/next-step.ts';
import { restartComponent } from '../../cluster/advice/restart.ts';
import type { Problem } from '../../cluster/findings/condition.ts';
import { explainsAll, explainsOn, NEEDS_KUBELET, NEEDS_MEMBER } from '../../cluster/findings/explains.ts';
import type { Finding, SituationRule } from '../../cluster/findings/finding.ts';
import { machineInputs } from '../../cluster/findings/machine.ts';
import { hasJustStarted, isRecent } from '../../cluster/findings/starting.ts';
import { diagnosisFor } from '../../cluster/health/diagnosis.ts';
import { inactiveUnits, runtimeDrift, unitProblem } from '../../cluster/health/health.ts';
import { fullDisks } from '../../cluster/health/machines/disks.ts';
import { diagnoseConnectivity, endsOf, isolatedMachines } from '../../cluster/health/network/paths.ts';
import { missingObjects, wrongAddresses } from '../../cluster/health/objects.ts';
import { withPreviousNetwork } from '../../cluster/network/former-network.ts';
import type { ProbedConnection } from '../../cluster/network/network.ts';
import { CORDON_MARK } from '../../cluster/nodes/cordon.ts';
import { manuallyJoinedNodes } from '../../cluster/nodes/joined-by-hand.ts';
import { describeLabelTaintDrift, labelTaintDrift } from '../../cluster/nodes/nodes.ts';
import { nodesWithoutNetwork } from '../../cluster/nodes/without-network.ts';
import type { Observation } from '../../cluster/observed.ts';
import { lacksReadyReplicas, workloadKey } from '../../cluster/pods/pod-trouble.ts';
import { findByName } from '../../core/per-object.ts';
import { ifPresent, isPresent } from '../../core/reading.ts';
import { abbreviateNames, shellQuote } from '../../core/text.ts';
import { driftOn } from '../../node/catalogue.ts';
import { machineList } from '../../node/control-plane/approval.ts';
import { MACHINES_PATH } from '../../node/paths.ts';
import { daysLeftByPath } from '../../pki/inspect.ts';
import { appliesIn, type OfPart } from '../../spec/owners.ts';
import { withRecordedRules } from '../../spec/settings/eviction.ts';
import { type ClusterSpec, controlPlanes, isNode } from '../../spec/types.ts';

/** CAs are replaced, not renewed. */
const CA_FILE = /(^|\/)(front-proxy-)?ca\.crt$/;
/** Files to name for each machine; the rest are counted. */
const SHOWN = 3;

/** After months without power, or when the timer failed. */
export const expiredCertificates: SituationRule = (spec, { machines, takenAtMs }) => {
  const expired = Object.values(machines).flatMap(({ name, facts }) => {
    const paths = daysLeftByPath(facts?.certificates ?? {}, takenAtMs).filter(({ days }) => days < 0);
    return paths.length === 0 ? [] : [{ name, paths: paths.map(({ path }) => path) }];
  });
  if (expired.length === 0) return [];
  const isCa = expired.some(({ paths }) => paths.some((path) => CA_FILE.test(path)));
  return [
    {
      id: 'certificates-expired',
      title: isCa ? 'a CA certificate has expired' : 'certificates have expired',
      found: expired.map(({ name, paths }) => `${name}: ${paths.slice(0, SHOWN).join(', ')}${more(paths.length)}`),
      explains: explainsOn(
        expired.map(({ name }) => name),
        ['certificates', ...NEEDS_MEMBER],
      ),
      ...(isCa
        ? adviceFor(spec).replaceCas
        : repairWith(
            'quorate certs renew',
            'renews the certificates one machine at a time, including those of kubelets',
          )),
    },
  ];
};

function more(count: number): string {
  return count > SHOWN ? ` and ${count - SHOWN} more` : '';
}

export const machinesWithFullDisks: SituationRule = (_spec, observed) =>
  fullDisks(observed).map(({ machine, cause, found, directory, threshold, remount }) => {
    const explains = explainsOn([machine], ['disks'], 'full');
    const about = { id: 'disk-nearly-full', found, explains, machine } as const;
    const exec = `quorate machine exec ${machine} --`;
    if (cause === 'read-only') {
      const does = "shows the disk's errors; the runbook has the next steps";
      return {
        ...about,
        title: `a disk of ${machine} is read-only`,
        kind: 'inspect',
        does,
        command: `${exec} journalctl -k -p warning`,
      };
    }
    const unit =
      cause === 'inodes' ? `--inodes --threshold=${threshold}` : `-ah --threshold=${Math.ceil(threshold / 1024 ** 2)}M`;
    const du = `${exec} du -x ${unit} ${shellQuote(directory)}`;
    if (remount !== undefined) {
      const does = `enlarges it until the next boot. It is in memory, so find what fills it: ${du}`;
      const step = repairWith(`${exec} mount -o remount,${remount} ${directory}`, does);
      return { ...about, title: `${directory} is full on ${machine}`, ...step };
    }
    return {
      ...about,
      title: cause === 'inodes' ? `a disk of ${machine} has no inodes left` : `the disk of ${machine} is full`,
      kind: 'inspect',
      does: 'shows what uses the space; the runbook lists what is safe to delete',
      command: du,
    };
  });

/**
 * Without the binding system:public-info-viewer, load balancers may not read /readyz. An API server recreates its
 * default bindings at startup (k8s.io/kubernetes pkg/registry/rbac/rest/storage_rbac.go).
 */
export const forbiddenHealthProbes: SituationRule = (_spec, { apiServers }) => {
  const [first] = apiServers;
  if (first === undefined || apiServers.some(({ status }) => status !== 403)) return [];
  return [
    {
      id: 'api-server-trouble',
      title: 'API servers reject readiness checks',
      found: ['/readyz returns HTTP 403: the ClusterRoleBinding system:public-info-viewer was changed or deleted'],
      explains: [
        ...explainsAll(['api-servers', 'backends', 'endpoint']),
        ...explainsAll(['control-plane-pods'], 'kube-apiserver'),
      ],
      ...restartComponent(
        first.machine,
        'kube-apiserver',
        'restarts one API server, which recreates the default bindings',
      ),
    },
  ];
};

export const refusedPods: SituationRule = (_spec, { inspection }) => {
  const { refusal } = inspection ?? {};
  if (!refusal) return [];
  const title = 'the API refuses new pods in kube-system';
  const explains = explainsAll(['admission']);
  return [
    {
      id: 'pods-refused',
      title,
      found: [refusal.reason],
      explains,
      place: 'users-objects',
      ...admissionWorkaround(refusal),
    },
  ];
};

/** Nodes behind a firewall, or whose pod network is broken. Their kubelets still report that all is well. */
export const isolatedNodes: SituationRule = (spec, observed) =>
  isolatedMachines(observed.inspection?.network ?? []).flatMap((found): Finding | [] => {
    const { machine, other, unanswered } = found;
    const { why, isStarting, ...step } = diagnoseConnectivity(withPreviousNetwork(spec, observed), observed, found);
    if (isStarting) return [];
    const isKnown = unanswered.some(({ cause }) => cause !== undefined && cause !== 'blocked');
    return {
      id: 'node-cut-off',
      layer: 'pod-network',
      title:
        other === undefined
          ? `${machine} is cut off from other nodes`
          : `${machine} and ${other} are cut off from each other`,
      found: [...new Set(unanswered.map(pathWords)), ...(isKnown ? [why] : [])],
      explains: explainsOn(endsOf(found), ['kubelets', 'pod-network']),
      machine,
      ...(other !== undefined && { machines: [machine, other], on: [machine] }),
      ...step,
    };
  });

function pathWords({ from, to, what, answer }: ProbedConnection): string {
  const target = what === 'kubelet' ? `port 10250 of ${to}` : `pods on ${to}`;
  return answer === 'pods-only' ? `pods on ${from} do not reach ${target}` : `${from} does not reach ${target}`;
}

/** Nodes that joined by hand, which firewalls and the pod network do not know yet. */
function newManualNodes(spec: ClusterSpec, observed: Observation): readonly string[] {
  const manualNodes = manuallyJoinedNodes(spec, observed);
  const wanted = createHash('sha256').update(machineList(spec, manualNodes)).digest('hex');
  const lists = controlPlanes(spec).flatMap(({ name }) => observed.machines[name]?.facts?.files[MACHINES_PATH] ?? []);
  if (lists.every(({ sha256 }) => sha256 === wanted)) return [];
  return manualNodes.map(({ name, address }) => `${name} (${address}) is not in cluster.yaml`);
}

function idleUnits(spec: ClusterSpec, observed: Observation): readonly Problem[] {
  // Services that are down, and the owner's, have rules of their own.
  const inactive = inactiveUnits(spec, observed).filter(({ machine, unit, seen }) => {
    const facts = observed.machines[machine]?.facts;
    if (seen?.isQueued || (facts && diagnosisFor(spec).ownersUnits(facts).includes(unit))) return false;
    return !unit.endsWith('.service') || (seen?.active && !seen.enabled);
  });
  return inactive.map(unitProblem);
}

function driftedMachines(spec: ClusterSpec, observed: Observation): readonly string[] {
  return machineInputs(spec, observed).flatMap(({ machine, facts }) =>
    driftOn(spec, machine, facts).length > 0 ? machine.name : [],
  );
}

type DriftKind = Pick<
  Finding,
  'title' | 'found' | 'explains' | 'does' | 'layer' | 'on' | 'machines' | 'place' | 'isOfRun'
> &
  OfPart;

function machineDrift(spec: ClusterSpec, observed: Observation): readonly DriftKind[] {
  const idle = idleUnits(spec, observed);
  const drifted = driftedMachines(spec, observed);
  return [
    {
      title: 'services do not run',
      found: idle.map(({ text }) => text),
      explains: idle.flatMap(({ machines, subject }) => explainsOn(machines, ['services'], subject)),
      machines: [...new Set(idle.flatMap(({ machines }) => machines))],
      does: 'enables and starts the services',
    },
    {
      title: 'network rules or kernel settings are not applied',
      found: runtimeDrift(spec, observed).map(({ text }) => text),
      explains: explainsOn(drifted, ['network-rules']),
      layer: 'pod-network',
      on: drifted,
      does: 'loads them again',
    },
  ];
}

function objectDrift(spec: ClusterSpec, observed: Observation): readonly DriftKind[] {
  const explains = explainsAll(['objects']);
  return [
    {
      title: 'objects of the cluster are missing',
      place: 'missing-objects',
      found: missingObjects(spec, observed),
      explains,
      does: 'applies them; they were deleted, or are new in cluster.yaml or in this release',
    },
    {
      title: 'Services are at wrong addresses',
      place: 'missing-objects',
      found: wrongAddresses(observed),
      explains,
      does: 'creates them again',
    },
  ];
}

/** For people who removed the taints on purpose. */
const KEEP_OPEN = '; to keep workloads on control planes, write allowSchedulingOnControlPlanes: true into cluster.yaml';

/** Drift that `quorate up` repairs. Not checked while the cluster is being built. */
export const drift: SituationRule = (spec, observed) => {
  const { kube } = observed;
  if (!isPresent(kube) || kube.record === undefined) return [];
  const { machines } = withRecordedRules(spec, kube.record);
  const nodes = machines.filter((one) => isNode(one) && observed.machines[one.name]?.facts !== undefined);
  const gone = nodes.map(({ name }) => name).filter((name) => findByName(kube.nodes, name) === undefined);
  const marks = nodes.flatMap((machine) => {
    const node = findByName(kube.nodes, machine.name);
    const wrong = node === undefined ? undefined : labelTaintDrift(machine, node);
    return wrong === undefined ? [] : [`${machine.name}: ${describeLabelTaintDrift(wrong)}`];
  });
  const isOpened = nodes.some(({ role, takesWorkloads, name }) => {
    const node = findByName(kube.nodes, name);
    return role === 'control-plane' && !takesWorkloads && node?.taints.length === 0;
  });
  const cordoned = kube.nodes.filter(({ cordonedFor }) => cordonedFor === CORDON_MARK).map(({ name }) => name);
  const kinds: readonly DriftKind[] = [
    {
      part: 'node-labels',
      title: 'nodes are missing in Kubernetes',
      layer: 'kubelet',
      on: gone,
      found: gone.map((name) => `${name} is running, but its Node was deleted`),
      explains: explainsOn(gone, NEEDS_KUBELET),
      does: 'registers the nodes again, and replaces pods that lost their addresses',
    },
    ...machineDrift(spec, observed),
    ...objectDrift(spec, observed),
    {
      part: 'node-labels',
      title: 'nodes do not have the labels or taints of their role',
      found: marks,
      explains: [],
      does: `restores the labels and taints; pods that do not tolerate a taint are evicted first${isOpened ? KEEP_OPEN : ''}`,
    },
    {
      part: 'firewall',
      title: 'nodes joined by hand',
      found: newManualNodes(spec, observed),
      explains: [],
      does: 'opens the firewalls of all machines for them, and gives them the pod network and serving certificates',
    },
    {
      title: 'a change was interrupted',
      machines: cordoned,
      isOfRun: true,
      found: cordoned.map((name) => `${name} is still cordoned`),
      explains: [],
      does: 'resumes the change and uncordons the node',
    },
  ];
  return kinds
    .filter(appliesIn(spec))
    .filter(({ found }) => found.length > 0)
    .map(({ part: _part, does, ...about }) => ({ id: 'changed-by-hand', ...about, ...repairWithUp(does) }));
};

/** Applies with `cni: none` until the owner installs a pod network. */
export const noPodNetwork: SituationRule = (spec, { kube }) => {
  const nodes = nodesWithoutNetwork(spec, ifPresent(kube)?.nodes);
  if (nodes[0] === undefined) return [];
  const about = { title: 'nodes have no pod network', found: [`${nodes.join(', ')}: no CNI configuration`] };
  const explains = explainsOn(nodes, ['nodes']);
  return [{ id: 'no-pod-network', ...about, explains, ...adviceFor(spec).noPodNetwork(spec, nodes[0]) }];
};

export const NETWORK_AGENT = /^(kube-proxy|kube-flannel|cilium|calico-node)/;

function isNodeStarting(observed: Observation, name: string): boolean {
  const kubelet = observed.machines[name]?.facts?.units['kubelet.service'];
  return kubelet?.isQueued || (kubelet?.crashes === undefined && hasJustStarted(observed, name));
}

/** Add-ons whose pods do not run although all their objects exist. */
export const brokenAddons: SituationRule = (spec, observed) => {
  const { kube, inspection } = observed;
  if (nodesWithoutNetwork(spec, ifPresent(kube)?.nodes).length > 0) return [];
  if (!isPresent(kube) || missingObjects(spec, observed).length > 0) return [];
  const cordoned = kube.nodes.filter(({ schedulable }) => !schedulable).map(({ name }) => name);
  return kube.workloads.filter(lacksReadyReplicas).flatMap((workload): Finding[] => {
    const trouble = inspection?.workloads?.[workloadKey(workload)];
    if (trouble === undefined) return [];
    const { name, namespace, kind, ready, desired } = workload;
    const nodes = trouble.nodes.flatMap((node) => node ?? []);
    const isPlaced = nodes.length === trouble.nodes.length && nodes.length >= Math.max(1, desired - ready);
    const isStarting =
      isRecent(observed, trouble.startingSinceMs) ||
      (isPlaced && nodes.every((node) => isNodeStarting(observed, node)));
    if (isStarting) return [];
    const isNetwork = kind === 'DaemonSet' && NETWORK_AGENT.test(name);
    const about = {
      id: 'addon-broken' as const,
      layer: isNetwork ? ('pod-network' as const) : ('add-ons' as const),
      on: isPlaced ? nodes : [],
      // Where some of its pods run, the others may fail because of their nodes.
      ...(isPlaced && ready > 0 && { machines: [...new Set(nodes)] }),
      explains: [
        ...explainsAll(['addons', 'monitoring'], workloadKey(workload)),
        ...(name === 'coredns' ? explainsAll(ready === 0 ? ['dns-spread', 'service-access'] : ['dns-spread']) : []),
      ],
      title: `${name} does not run (${ready} of ${desired})`,
      found: [trouble.reason, ...(nodes.length === 0 ? [] : [`not ready on ${abbreviateNames([...new Set(nodes)])}`])],
    };
    if (trouble.reason.includes('were unschedulable') && cordoned.length > 0)
      return [
        {
          ...about,
          kind: 'repair',
          does: 'uncordons these nodes',
          command: `quorate node uncordon ${cordoned.join(' ')}`,
        },
      ];
    return [
      {
        ...about,
        kind: 'inspect',
        does: 'shows the status and events of the workload',
        command: `quorate kubectl -n ${namespace} describe ${kind.toLowerCase()} ${name}`,
      },
    ];
  });
};
