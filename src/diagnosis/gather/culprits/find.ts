// Looks at the object that a message blames: is it still in the way, and what is the smallest change to it?

import { serverTimeout } from '../../../cluster/admission/admission.ts';
import { kubectl, patchCommand } from '../../../cluster/admission/admission-fix.ts';
import { limitRangeIn } from '../../../cluster/admission/limit-ranges.ts';
import { inspectWith, repairWith } from '../../../cluster/advice/next-step.ts';
import { restartComponent } from '../../../cluster/advice/restart.ts';
import { apiFix } from '../../../cluster/health/control-plane/api-services.ts';
import type { V1SubjectAccessReview } from '../../../cluster/kube/api-types.ts';
import { unlessMissing } from '../../../cluster/kube/client.ts';
import { resourceOf } from '../../../cluster/kube/objects.ts';
import { collectionPath } from '../../../cluster/kube/resources.ts';
import type { Kind } from '../../../node/addons/addon.ts';
import { LOCAL_PATH_NAMESPACE } from '../../../node/addons/local-path/local-path.ts';
import type { Blame, MissingResource } from '../../reports/blame.ts';
import type { Claim, Culprit } from '../../reports/types.ts';
import { policyCulprit, webhookCulprit } from './admission.ts';
import { type BlameOf, type Found, type Inquiry, readNamed } from './inquiry.ts';
import { closedNodes, idleScheduler } from './nodes.ts';

/** Undefined if it is no longer in the way. Throws the errors of KubeClient. */
export async function findCulprit(inquiry: Inquiry, blame: Blame): Found {
  switch (blame.kind) {
    case 'webhook':
      return webhookCulprit(inquiry, blame);
    case 'policy':
      return policyCulprit(inquiry, blame);
    case 'rbac':
      return permissions(inquiry, blame);
    case 'conversion':
      return conversion(inquiry, blame);
    case 'missing':
      return missing(inquiry, blame);
    case 'aggregated-api':
      return aggregatedApi(inquiry, blame.name);
    case 'nodes':
      return closedNodes(inquiry);
    case 'scheduler':
      return idleScheduler(inquiry);
    case 'limit-range': {
      const { kube, claim } = inquiry;
      const namespace = await refusingNamespace(inquiry);
      const name = await limitRangeIn(kube, claim.message, namespace);
      return name === undefined ? undefined : namespaceRule(claim, namespace, blame.kind, name);
    }
    default:
      return namespaceRule(inquiry.claim, await refusingNamespace(inquiry), blame.kind, blame.name);
  }
}

const AUTOUPDATE = 'rbac.authorization.kubernetes.io/autoupdate';

async function permissions(
  { kube, observed }: Inquiry,
  { name: user, verb, resource: path, group, object: name, namespace }: BlameOf<'rbac'>,
): Found {
  const [, home, account] = /^system:serviceaccount:([^:]+):(.+)/.exec(user) ?? [];
  // The node authorizer decides by the pods of a node, which a review does not repeat.
  if (home === undefined && !user.startsWith('system:kube-')) return undefined;
  const [resource, subresource] = path.split('/');
  const groups = [
    'system:authenticated',
    ...(home ? ['system:serviceaccounts', `system:serviceaccounts:${home}`] : []),
  ];
  const { status } = await kube.request<V1SubjectAccessReview>(
    'review access',
    '/apis/authorization.k8s.io/v1/subjectaccessreviews',
    {
      method: 'POST',
      body: { spec: { user, groups, resourceAttributes: { verb, resource, subresource, group, name, namespace } } },
    },
  );
  if (status?.allowed) return undefined;
  const about = { object: 'RBAC', state: `does not let ${account ?? user} ${verb} ${path}` };
  const role = account ? `system:controller:${account}` : user;
  const defaults = await Promise.all(
    ['ClusterRole', 'ClusterRoleBinding'].map((kind) => readNamed(kube, 'rbac.authorization.k8s.io/v1', kind, role)),
  );
  const server = observed.apiServers.find(({ ready }) => ready)?.machine;
  if (server === undefined || (account && defaults.every((one) => one === undefined)))
    return {
      ...about,
      ...inspectWith(
        kubectl('auth', 'can-i', '--list', `--as=${user}`),
        'shows what it may do; restore its role or its binding',
      ),
    };
  const frozen = ['clusterrole', 'clusterrolebinding'].filter(
    (_, at) => defaults[at]?.metadata?.annotations?.[AUTOUPDATE] === 'false',
  );
  const thaw = frozen.length > 0 ? [kubectl('annotate', '--overwrite', frozen.join(), role, `${AUTOUPDATE}=true`)] : [];
  const restart = restartComponent(
    server,
    'kube-apiserver',
    'restarts one API server, which restores the default roles and bindings',
  );
  return {
    ...about,
    object: `${defaults[1] ? 'clusterrole' : 'the missing clusterrolebinding'}/${role}`,
    ...repairWith([...thaw, restart.command].join(' && '), restart.does),
  };
}

async function conversion({ kube }: Inquiry, { name: kind, apiVersion }: BlameOf<'conversion'>): Found {
  const resource = await resourceOf(kube, [apiVersion, kind]);
  const name = `${resource?.plural}.${apiVersion.split('/')[0]}`;
  const definition = resource && (await unlessMissing(kube.get('CustomResourceDefinition', { name })));
  if (!resource || definition?.spec.conversion?.strategy !== 'Webhook') return undefined;
  const lists = definition.spec.versions
    .filter(({ served }) => served)
    .map((version) => {
      const path = collectionPath({ ...resource, apiVersion: `${definition.spec.group}/${version.name}` });
      return kube.attempt(`list ${name}`, path, { query: { limit: 1, timeout: serverTimeout(3_000) } });
    });
  if ((await Promise.all(lists)).every(({ status }) => status === 200)) return undefined;
  const service = definition.spec.conversion.webhook?.clientConfig?.service;
  const off = patchCommand('crd', name, { spec: { conversion: { strategy: 'None', webhook: null } } });
  const caveat = 'serves the objects unconverted; do not edit them until the webhook is back';
  const step =
    service && (await unlessMissing(kube.get('Service', service)))
      ? inspectWith(
          kubectl('-n', service.namespace, 'get', 'pods,endpointslices', '-o', 'wide'),
          `shows the webhook's pods. If it is gone for good: ${off} ${caveat}`,
        )
      : repairWith(off, caveat);
  return { object: `crd/${name}`, state: 'has a conversion webhook that does not work', ...step };
}

const KINDS: Readonly<Record<MissingResource, Kind>> = {
  priorityclass: ['scheduling.k8s.io/v1', 'PriorityClass'],
  runtimeclass: ['node.k8s.io/v1', 'RuntimeClass'],
  storageclass: ['storage.k8s.io/v1', 'StorageClass'],
  serviceaccount: ['v1', 'ServiceAccount'],
  configmap: ['v1', 'ConfigMap'],
  csidriver: ['storage.k8s.io/v1', 'CSIDriver'],
};

interface CsiNode {
  readonly spec?: { readonly drivers?: readonly { readonly name: string }[] | null };
}

async function missing({ kube, claim, subject }: Inquiry, { name, resource }: BlameOf<'missing'>): Found {
  const { namespace = 'default' } = claim.subject ?? {};
  const about = { object: `${resource}/${name}`, state: 'is missing' };
  if (resource === 'csidriver') {
    const node = subject.pod?.spec?.nodeName;
    const known = node
      ? ((await readNamed(kube, 'storage.k8s.io/v1', 'CSINode', node)) as CsiNode | undefined)
      : undefined;
    if (known?.spec?.drivers?.some((one) => one.name === name)) return undefined;
    const isInstalled = (await readNamed(kube, ...KINDS.csidriver, name)) !== undefined;
    const show = inspectWith(
      kubectl('get', 'csinodes', '-o', 'custom-columns=NODE:.metadata.name,DRIVERS:.spec.drivers[*].name'),
      "shows the nodes that have the driver; start its node plugin on the pod's node",
    );
    return { ...about, state: "is not registered on the pod's node", isOfWorkload: !isInstalled, ...show };
  }
  if (await readNamed(kube, ...KINDS[resource], name, namespace)) return undefined;
  if (resource === 'configmap' || (resource === 'serviceaccount' && name === 'default'))
    return {
      ...about,
      ...inspectWith(
        kubectl('-n', 'kube-system', 'logs', '-l', 'component=kube-controller-manager', '--tail=20'),
        'shows why the controller manager does not create it',
      ),
    };
  if (resource === 'serviceaccount')
    return {
      ...about,
      isOfWorkload: true,
      ...repairWith(kubectl('-n', namespace, 'create', resource, name), 'creates it; its role bindings still apply'),
    };
  const pods = resource === 'priorityclass' ? (await kube.list('Pod', { namespace, limit: 300 })).items : [];
  const value = pods.find(({ spec }) => spec?.priorityClassName === name)?.spec?.priority;
  if (value !== undefined)
    return {
      ...about,
      state: 'was deleted',
      ...repairWith(
        kubectl('create', resource, name, `--value=${value}`),
        'creates it again, with the value that running pods have',
      ),
    };
  return {
    ...about,
    isOfWorkload: true,
    ...inspectWith(kubectl('get', resource), 'lists those that exist; create it, or name another in the workload'),
  };
}

/** `named`: a group, with or without its version. */
function aggregatedApi({ observed }: Inquiry, named: string): Culprit | undefined {
  const [group, version] = named.split('/');
  const api = observed.inspection?.unavailableApis?.find(({ name }) =>
    version ? name === `${version}.${group}` : name.endsWith(`.${group}`),
  );
  if (api === undefined) return undefined;
  const remove = kubectl('delete', 'apiservice', api.name);
  const step =
    api.reason === 'ServiceNotFound'
      ? repairWith(
          apiFix(api),
          api.isOwn ? 'creates its Service again' : 'deletes the APIService, whose Service is gone',
        )
      : inspectWith(apiFix(api), `shows its server${api.isOwn ? '' : `; if that is gone for good: ${remove}`}`);
  return { object: `apiservice/${api.name}`, state: `is not available (${api.reason})`, ...step };
}

/** The provisioner of a claim creates its helper pods in its own namespace. Its events have its pod's name. */
async function refusingNamespace({ kube, claim: { subject, reporter, message } }: Inquiry): Promise<string> {
  const own = subject?.namespace ?? subject?.name ?? '';
  if (!subject?.kind.startsWith('PersistentVolume') || !/\bpods "[^"]+" is forbidden/.test(message)) return own;
  const [, pod] = reporter.split('_');
  const { items } = pod ? await kube.list('Pod', { fieldSelector: `metadata.name=${pod}` }) : { items: [] };
  return items[0]?.metadata?.namespace ?? LOCAL_PATH_NAMESPACE;
}

/** What a namespace's owner has set. */
function namespaceRule(
  { subject, message }: Claim,
  namespace: string,
  kind: 'quota' | 'limit-range' | 'pod-security' | 'finalizer',
  name: string,
): Culprit {
  const show = (object: string, state: string, does: string, ...words: readonly string[]): Culprit => ({
    object,
    state,
    blockers: [object],
    isOfWorkload: namespace === (subject?.namespace ?? subject?.name ?? ''),
    ...inspectWith(kubectl('-n', namespace, ...words), does),
  });
  if (kind === 'quota')
    return show(
      `resourcequota/${name}`,
      'denies the request',
      'shows its limits and their use',
      'describe',
      'resourcequota',
      name,
    );
  if (kind === 'limit-range')
    return show(`limitrange/${name}`, 'denies the request', 'shows its limits', 'describe', 'limitrange', name);
  if (kind === 'pod-security')
    return show(
      `Pod Security level ${name}`,
      'denies the request',
      'shows the level of the namespace',
      'get',
      'namespace',
      namespace,
      '--show-labels',
    );
  const resources = [...message.matchAll(/([a-z][\w.-]*?)\.? has \d+ resource instances/g)]
    .map(([, resource]) => resource)
    .join();
  const columns = 'custom-columns=KIND:.kind,NAME:.metadata.name,FINALIZERS:.metadata.finalizers';
  return show(
    `the finalizer ${name}`,
    'is not removed',
    'shows the objects that wait; start the controller that owns the finalizer, or remove it and clean up by hand',
    'get',
    resources || 'all',
    '-o',
    columns,
  );
}
