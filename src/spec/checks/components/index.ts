// Settings of Kubernetes' components, compared with what the pinned version accepts.
import { assignment } from '../../mistakes/fixes.ts';
import { formatPath, invalid, type SpecFinding, type SpecPath, warning } from '../../problem.ts';
import { minorOf, NEWEST_MINOR } from '../../upstream/table.ts';
import { parseVersion } from '../../versions/versions.ts';
import { isMap } from '../../yaml/values.ts';
import type { SpecView } from '../view.ts';
import { checkAdmission } from './admission.ts';
import { checkAuditRules, checkAuthentication, checkAuthorization, checkTokenIssuer } from './api-server.ts';
import { checkAgainstCluster } from './cluster.ts';
import { checkValue } from './fields.ts';
import { type ComponentName, checkFlags, EXTRA_ARGS, type FlagSet } from './flags.ts';
import { checkFeatureGates, checkFeatureGatesFlag } from './gates.ts';
import { checkKubelet } from './kubelet.ts';
import { checkMemoryLimits } from './memory.ts';
import { nodeSettings } from './node-settings.ts';
import { OWNED_FIELDS } from './owned.ts';
import { checkPluginArguments } from './scheduler.ts';
import { checkTimings } from './timings.ts';
import { checkVolumes } from './volumes.ts';

/** A field of cluster.yaml with the fields of an upstream type. */
interface Configuration {
  readonly path: SpecPath;
  readonly type: string;
  readonly apiVersion: string;
  readonly value: unknown;
}

export function* checkComponents(view: SpecView): Iterable<SpecFinding> {
  const { spec } = view;
  const minor = minorOf(spec.kubernetesVersion);
  const flagSets = flagSetsOf(view, minor);
  const configurations = configurationsOf(view).filter(({ value }) => value !== undefined && value !== null);
  if (flagSets.length + configurations.length > 0) yield* checkKnownVersion(view);
  for (const flags of flagSets) {
    yield* checkFlags(flags, spec.apiServer?.authentication?.jwt !== undefined);
    yield* checkFeatureGatesFlag(flags);
    yield* checkTimings(flags);
  }
  for (const configuration of configurations) yield* checkConfiguration(configuration, minor);
  const nodes = nodeSettings(view);
  for (const node of nodes) yield* checkKubelet(node);
  yield* checkAgainstCluster(view, nodes);
  yield* checkVolumes(view, minor);
  yield* checkMemoryLimits(view);
  yield* checkFeatureGates(spec.featureGates, ['spec', 'featureGates'], minor);
  yield* checkAdmission(view, minor);
  yield* checkAuthentication(view);
  yield* checkAuthorization(view);
  yield* checkTokenIssuer(view);
  yield* checkAuditRules(view);
}

function flagSetsOf({ spec }: SpecView, minor: number): readonly FlagSet[] {
  const args: Readonly<Record<ComponentName, unknown>> = {
    'kube-apiserver': spec.apiServer?.extraArgs,
    'kube-controller-manager': spec.controllerManager?.extraArgs,
    'kube-scheduler': spec.scheduler?.extraArgs,
    etcd: spec.etcd?.extraArgs,
  };
  return Object.entries(args).flatMap(([name, value]): FlagSet[] => {
    const component = name as ComponentName;
    return isMap(value) ? [{ component, path: EXTRA_ARGS[component], args: value, minor }] : [];
  });
}

function configurationsOf({ spec, machines }: SpecView): readonly Configuration[] {
  const kubelet = { type: 'KubeletConfiguration', apiVersion: 'kubelet.config.k8s.io/v1beta1' };
  const apiServer = { apiVersion: 'apiserver.config.k8s.io/v1' };
  return [
    { ...kubelet, path: ['spec', 'kubelet'], value: spec.kubelet },
    ...machines.map(({ path, draft }) => ({ ...kubelet, path: [...path, 'kubelet'], value: draft.kubelet })),
    {
      path: ['spec', 'kubeProxy'],
      type: 'KubeProxyConfiguration',
      apiVersion: 'kubeproxy.config.k8s.io/v1alpha1',
      value: spec.kubeProxy,
    },
    {
      path: ['spec', 'scheduler', 'configuration'],
      type: 'KubeSchedulerConfiguration',
      apiVersion: 'kubescheduler.config.k8s.io/v1',
      value: spec.scheduler?.configuration,
    },
    {
      ...apiServer,
      path: ['spec', 'apiServer', 'authentication'],
      type: 'AuthenticationConfiguration',
      value: spec.apiServer?.authentication,
    },
    {
      ...apiServer,
      path: ['spec', 'apiServer', 'admission'],
      type: 'AdmissionConfiguration',
      value: spec.apiServer?.admission,
    },
    {
      path: ['spec', 'apiServer', 'auditPolicy'],
      type: 'Policy',
      apiVersion: 'audit.k8s.io/v1',
      value: spec.apiServer?.auditPolicy,
    },
  ];
}

function* checkConfiguration({ path, type, apiVersion, value }: Configuration, minor: number): Iterable<SpecFinding> {
  yield* checkValue(value, type, {
    path,
    minor,
    owned: OWNED_FIELDS[type] ?? {},
    hasNulls: type === 'KubeProxyConfiguration',
  });
  if (!isMap(value)) return;
  // Users paste whole documents. Their apiVersion must match the version that the fields are checked against.
  for (const [key, expected] of Object.entries({ apiVersion, kind: type })) {
    const written = value[key];
    if (written === undefined || written === expected) continue;
    const message = `${formatPath([...path, key])} must be ${expected}`;
    yield invalid([...path, key], message, `write: ${assignment([key], expected)}, or leave it out`);
  }
  if (isMap(value.featureGates)) yield* checkFeatureGates(value.featureGates, [...path, 'featureGates'], minor);
  if (type === 'KubeSchedulerConfiguration') yield* checkPluginArguments(value, path, minor);
  if (type === 'KubeletConfiguration') yield* checkMaxPods(value.maxPods, [...path, 'maxPods']);
  if (type === 'KubeProxyConfiguration') yield* checkMode(value.mode, [...path, 'mode']);
}

/** Upstream has deprecated ipvs in v1.35. */
function* checkMode(mode: unknown, path: SpecPath): Iterable<SpecFinding> {
  if (typeof mode !== 'string' || ['', 'nftables', 'iptables'].includes(mode)) return;
  const message = `${formatPath(path)} must be nftables or iptables: machines lack the tools for ${mode}`;
  yield invalid(path, message, 'leave mode out');
}

/** A /24 minus the network, bridge and broadcast addresses. */
const POD_ADDRESSES = 253;

function* checkMaxPods(maxPods: unknown, path: SpecPath): Iterable<SpecFinding> {
  if (typeof maxPods !== 'number' || maxPods <= POD_ADDRESSES) return;
  const message = `each node has ${POD_ADDRESSES} addresses for pods, fewer than maxPods ${maxPods}: the last pods would not start`;
  yield invalid(path, message, `write: maxPods: ${POD_ADDRESSES}, or use more nodes`);
}

/** A Kubernetes release that is newer than this quorate may have other flags and fields. */
function* checkKnownVersion({ spec }: SpecView): Iterable<SpecFinding> {
  const minor = parseVersion(spec.kubernetesVersion ?? '')?.minor ?? 0;
  if (minor <= NEWEST_MINOR) return;
  const message = `quorate knows the flags and fields of Kubernetes up to v1.${NEWEST_MINOR}, and checks settings against that version`;
  yield warning(['spec', 'kubernetesVersion'], message, 'update quorate to have them checked for this version');
}
