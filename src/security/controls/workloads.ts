// Controls 5.3 to 5.6: network policies, Secrets, images and workloads.
import { POLICY_ENFORCERS } from '../../cluster/network/unenforced-policies.ts';
import { type ClusterControl, type ClusterFacts, type Control, firstNames, toFinding } from '../control.ts';
import { type Pod, userNamespaces, userPods } from '../objects.ts';
import { flagControl, flagList } from './flags.ts';
import { expectNoneControl } from './rbac.ts';

const ENFORCE_POLICIES = 'use a pod network that enforces NetworkPolicies, and give each namespace one';

const networkPolicies: ClusterControl = {
  id: 'policy-enforcement',
  cis: '5.3.1',
  title: 'The pod network enforces NetworkPolicies',
  owner: 'you',
  expects: 'networking.cni: cilium, or another network that enforces them',
  fix: 'in cluster.yaml: networking: { cni: cilium }, as in docs/guides/pod-networks.md',
  adoptedFix: ENFORCE_POLICIES,
  check: ({ spec, objects }) => {
    const enforcer = objects.daemons.find((name) => POLICY_ENFORCERS.includes(name));
    if (enforcer !== undefined) return toFinding(true, `${enforcer} enforces them`);
    const { cni } = spec.networking;
    return toFinding(
      false,
      cni === 'none' ? 'the pod network is not known to enforce them' : `${cni} does not enforce them`,
    );
  },
};

const podsOf = (cluster: ClusterFacts, breaks: (pod: Pod) => boolean): readonly string[] =>
  userPods(cluster.spec, cluster.objects)
    .filter(breaks)
    .map(({ metadata }) => `${metadata?.namespace}/${metadata?.name}`);

function hasSecretInEnvironment({ spec }: Pod): boolean {
  return [...(spec?.initContainers ?? []), ...(spec?.containers ?? [])].some(
    ({ env, envFrom }) =>
      env?.some(({ valueFrom }) => valueFrom?.secretKeyRef !== undefined) ||
      envFrom?.some(({ secretRef }) => secretRef !== undefined),
  );
}

/** A pod without a seccomp profile gets the kubelet's default. */
function lacksSeccomp({ spec }: Pod, hasDefault: boolean): boolean {
  return (spec?.containers ?? []).some(({ securityContext }) => {
    const type = (securityContext?.seccompProfile ?? spec?.securityContext?.seccompProfile)?.type;
    return type === undefined ? !hasDefault : type === 'Unconfined';
  });
}

function hasSeccompDefault({ machines }: ClusterFacts): boolean {
  const kubelets = machines.flatMap(({ programs }) => programs.kubelet ?? []);
  return (
    kubelets.length > 0 &&
    kubelets.every(({ flags, files }) => {
      const value = flags['seccomp-default']?.at(-1) ?? files.config?.content.seccompDefault;
      return String(value) === 'true';
    })
  );
}

function lacksContext({ spec }: Pod): boolean {
  const isEmpty = (context: object | undefined) => Object.keys(context ?? {}).length === 0;
  return isEmpty(spec?.securityContext) && (spec?.containers ?? []).some((each) => isEmpty(each.securityContext));
}

export const WORKLOAD_CONTROLS: readonly Control[] = [
  networkPolicies,
  expectNoneControl(['5.3.2', 'policies-everywhere', 'Each of your namespaces has a NetworkPolicy'], {
    expects: 'no namespace without one',
    none: 'every namespace has one',
    fix: 'in cluster.yaml: security: { networkPolicy: { default: deny } }, as in docs/guides/network-policies.md',
    adoptedFix: ENFORCE_POLICIES,
    find: ({ spec, objects }) =>
      userNamespaces(spec, objects)
        .map(({ metadata }) => metadata?.name ?? '')
        .filter((name) => !objects.isolated.includes(name))
        .map((name) => `${name} has none`),
  }),
  expectNoneControl(['5.4.1', 'secrets-in-files', 'Pods read Secrets from files, not from environment variables'], {
    expects: 'no pod with a Secret in its environment',
    none: 'no pod',
    fix: 'mount the Secret as a volume',
    find: (cluster) => podsOf(cluster, hasSecretInEnvironment),
  }),
  {
    id: 'external-secrets',
    cis: '5.4.2',
    title: 'Secrets are stored outside the cluster, if you need that',
    owner: 'you',
    expects: 'your decision',
    fix: 'if your policy requires it, install an operator for your secrets manager',
    check: ({ machines }: ClusterFacts) => {
      const writers = new Set(machines.flatMap(({ providers }) => providers.slice(0, 1)));
      const how = writers.size === 0 ? '' : `, written with ${[...writers].join(' and ')}`;
      return toFinding(false, `Secrets are in etcd${how}`);
    },
  },
  flagControl(['5.5.1', 'image-origin', 'Only images of known origin run'], 'kube-apiserver', {
    flags: ['enable-admission-plugins'],
    owner: 'you',
    expects: 'ImagePolicyWebhook in --enable-admission-plugins, or another policy engine',
    fix: 'in cluster.yaml, add ImagePolicyWebhook to apiServer.admission.plugins',
    isCompliant: (program) => flagList(program, 'enable-admission-plugins').includes('ImagePolicyWebhook'),
  }),
  {
    id: 'own-namespaces',
    cis: '5.6.1',
    title: 'Namespaces separate teams and applications',
    owner: 'you',
    expects: 'your decision',
    fix: 'quorate kubectl create namespace NAME',
    check: ({ spec, objects }: ClusterFacts) => {
      const names = userNamespaces(spec, objects).map(({ metadata }) => metadata?.name ?? '');
      return toFinding(false, `your namespaces: ${firstNames(names)}`);
    },
  },
  {
    reads: ['kubelet', 'config'],
    isSetting: true,
    ...expectNoneControl(['5.6.2', 'seccomp-profiles', 'Pods have a seccomp profile'], {
      expects: 'no pod without one',
      none: 'no pod',
      fix: 'in cluster.yaml: kubelet: { seccompDefault: true }',
      find: (cluster) => {
        const hasDefault = hasSeccompDefault(cluster);
        return podsOf(cluster, (pod) => lacksSeccomp(pod, hasDefault));
      },
    }),
  },
  expectNoneControl(['5.6.3', 'security-contexts', 'Pods have a securityContext'], {
    expects: 'no pod without a securityContext',
    none: 'no pod',
    fix: 'add a securityContext to the pods',
    find: (cluster) => podsOf(cluster, lacksContext),
  }),
  expectNoneControl(['5.6.4', 'default-namespace', 'Nothing runs in the default namespace'], {
    expects: 'no pod there',
    none: 'no pod',
    fix: 'move the pods to another namespace',
    find: (cluster) => podsOf(cluster, ({ metadata }) => metadata?.namespace === 'default'),
  }),
];
