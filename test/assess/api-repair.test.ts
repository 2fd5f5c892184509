// Edits made with kubectl are found and undone, and blocking webhooks are named, on a real API server.
import { execa } from 'execa';
import { beforeAll, describe, expect, it } from 'vitest';
import { requiredArtifacts } from '../../src/artifacts/catalog.ts';
import { pullArtifacts } from '../../src/artifacts/pull.ts';
import { objectSteps } from '../../src/change/addons/cluster-objects.ts';
import { withRestore } from '../../src/change/addons/restore-objects.ts';
import { applyAddonObject } from '../../src/cluster/addons/apply-addon.ts';
import { describeEdit, objectName } from '../../src/cluster/addons/edits/edit.ts';
import { findEdits } from '../../src/cluster/addons/edits/find.ts';
import { shippedObjects } from '../../src/cluster/addons/edits/shipped.ts';
import { findBlockedWrites } from '../../src/cluster/admission/blocked-writes.ts';
import { electionWrites, nodeWrites, podWrites } from '../../src/cluster/admission/vital-writes.ts';
import { readAddons } from '../../src/cluster/kube/addons.ts';
import type { KubeClient } from '../../src/cluster/kube/client.ts';
import { applyObject, discovery, requestObject } from '../../src/cluster/kube/objects.ts';
import { mergePatch } from '../../src/cluster/kube/resources.ts';
import { readKubeState } from '../../src/cluster/observe/read-kube.ts';
import { silentContext } from '../../src/core/context.ts';
import { MONITORING_NAMESPACE } from '../../src/node/addons/monitoring/names.ts';
import { isUpstreamPatch } from '../../src/node/addons/upstream.ts';
import type { KubeObject } from '../../src/node/object.ts';
import type { ClusterSpec } from '../../src/spec/types.ts';
import { DEFAULT_KUBERNETES_VERSION } from '../../src/spec/versions/releases.ts';
import { APPLICATIONS } from '../helpers/api/applications.ts';
import { healthyCluster, type Seen } from '../helpers/observed.ts';
import { makeSpec } from '../helpers/spec/spec.ts';
import { makeToolbox } from '../helpers/toolbox.ts';
import { webhookFor } from '../support/applications/webhooks.ts';
import { until } from '../support/wait.ts';
import { type ControlPlane, clientOf, startControlPlane } from './control-plane.ts';

const ctx = silentContext();
const spec: ClusterSpec = {
  ...makeSpec(),
  kubernetesVersion: DEFAULT_KUBERNETES_VERSION,
  applicationFailover: 'fast',
  services: APPLICATIONS.services,
  storage: APPLICATIONS.storage,
  monitoring: { enabled: true },
};
let plane: ControlPlane;
let kube: KubeClient;
let observed: Seen;

beforeAll(async () => {
  const flags = [`--service-cluster-ip-range=${spec.networking.serviceSubnet}`, '--authorization-mode=Node'];
  plane = await startControlPlane({ flags: () => flags });
  return plane.stop;
});

beforeAll(async () => {
  kube = await clientOf(ctx, plane);
  observed = await healthyCluster(spec);
  const shipped = shippedObjects(spec, observed);
  await pullArtifacts(ctx, [
    ...new Set(shipped.flatMap(({ outline }) => (isUpstreamPatch(outline) ? outline.upstream : []))),
  ]);
  const find = discovery(kube.request);
  for (const { outline, complete } of shipped) {
    await until(`${outline.kind} is served`, () => find([outline.apiVersion, outline.kind]));
    await applyAddonObject(kube, (await complete()) as KubeObject);
  }
});

/** In the script, `k` is kubectl in kube-system. */
async function sh(script: string): Promise<string> {
  const [program = '', ...args] = plane.under;
  const [kubectl] = await pullArtifacts(
    ctx,
    requiredArtifacts(spec).filter(({ name }) => name === 'kubectl'),
  );
  const env = { KUBECONFIG: plane.kubeconfig, KUBECTL: kubectl?.path, HOME: plane.directory };
  return (await execa(program, [...args, 'sh', '-ec', `k() { "$KUBECTL" -n kube-system "$@"; }\n${script}`], { env }))
    .stdout;
}

async function edits(wanted: ClusterSpec = spec) {
  const found = await findEdits(kube, wanted, observed);
  expect(found.unchecked).toEqual([]);
  return found.edits;
}

const names = async () => (await edits()).map(({ key }) => objectName(key));
const tools = () => ({ ...makeToolbox(spec, () => observed), kube: async () => kube, startingKube: async () => kube });

/** Returns the titles of the steps. */
async function restore(chosen: readonly string[] = [], removesAdded = false): Promise<readonly string[]> {
  const { first } = await withRestore(kube, spec, observed, { names: chosen, removesAdded });
  const steps = first.plan(spec, observed);
  for (const step of steps) await step.run(ctx, tools());
  return steps.map(({ title }) => title);
}

/** The command, and what is said of its edit. */
const EDITS: readonly (readonly [string, string])[] = [
  [
    'k label ns metallb-system --overwrite pod-security.kubernetes.io/enforce=baseline',
    'enforce is baseline instead of privileged (by kubectl-label)',
  ],
  ['k scale deploy coredns --replicas 0', 'spec.replicas is 0 instead of 2'],
  ['KUBE_EDITOR="sed -i s/forward/hunter2/" k edit cm coredns', 'data.Corefile differs (by kubectl-edit)'],
  [
    'k create cm kube-proxy --from-literal a=b --dry-run=client -o json | k replace --validate=false -f -',
    'configmap/kube-proxy was changed',
  ],
  [
    `k patch ds kube-proxy -p '{"spec":{"template":{"spec":{"nodeSelector":{"no":"such"}}}}}'`,
    'nodeSelector.no was added (by kubectl-patch)',
  ],
  [
    `k -n metallb-system patch ds speaker -p '{"spec":{"template":{"spec":{"hostNetwork":null}}}}'`,
    'hostNetwork was removed',
  ],
  [
    `k patch ds coredns-node --type json -p '[{"op":"remove","path":"/spec/template/spec/containers/0/securityContext/allowPrivilegeEscalation"}]'`,
    'allowPrivilegeEscalation was removed',
  ],
  [
    `k patch svc kube-dns --type json -p '[{"op":"replace","path":"/spec/ports/0/port","value":54}]'`,
    'spec.ports[dns].port is 54 instead of 53',
  ],
  [
    'k get clusterrole system:coredns -o json | sed s/watch/get/ | k apply --validate=false -f -',
    'rules[0].verbs[1] differs (by kubectl-client-side-apply)',
  ],
  [
    'k delete clusterrolebinding system:coredns; k create clusterrolebinding system:coredns --clusterrole view',
    'roleRef.name is view',
  ],
  [`k patch cm kubelet-config -p '{"immutable":true,"data":{"kubelet":""}}'`, 'data.kubelet differs'],
  [`k patch apiservice v1beta1.metrics.k8s.io -p '{"spec":{"service":{"name":"other"}}}'`, 'spec.service.name differs'],
  [
    `k patch crd bgppeers.metallb.io --type json -p '[{"op":"replace","path":"/spec/versions/0/served","value":false}]'`,
    'served is false instead of true',
  ],
  [
    `k -n metallb-system patch ipaddresspool default --type merge -p '{"spec":{"addresses":["192.0.2.0/24"]}}'`,
    'spec.addresses[0] is 192.0.2.0/24',
  ],
  [
    `k -n ${MONITORING_NAMESPACE} patch secret alertmanager -p '{"stringData":{"alertmanager.yml":"hunter2"}}'`,
    'data.alertmanager.yml differs',
  ],
];

describe('shipped objects', () => {
  const pending = { ...spec, dns: APPLICATIONS.dns, services: { addresses: ['192.0.2.1'] } };

  it('have no difference and need no dry run, also with a pending change', async () => {
    const writes: string[] = [];
    const request: KubeClient['request'] = (what, path, options) => {
      if (options?.method !== undefined) writes.push(what);
      return kube.request(what, path, options);
    };
    expect(await findEdits({ ...kube, request }, spec, observed)).toEqual({ edits: [], unchecked: [] });
    expect(writes).toEqual([]);
    expect(await edits(pending)).toEqual([]);
  });

  it('are named with field and manager, and one restore undoes all edits', async () => {
    await sh(EDITS.map(([command]) => command).join('\n'));
    const found = await edits();
    for (const [, said] of EDITS) expect.soft(found.map(describeEdit).join('\n')).toContain(said);
    expect(found).toHaveLength(EDITS.length);
    expect(JSON.stringify(found)).not.toMatch(new RegExp(`hunter2|${btoa('hunter2')}`));
    expect(await edits(pending)).toContainEqual(
      expect.objectContaining({ key: 'ConfigMap/kube-system/coredns', method: 'pending' }),
    );
    expect(await restore()).toEqual(
      expect.arrayContaining([
        'delete and recreate clusterrolebinding/system:coredns',
        'restart the pods of DaemonSet kube-system/kube-proxy',
      ]),
    );
    expect(await edits()).toMatchObject([{ changed: [], added: [{ path: 'data.a' }] }]);
    expect(await sh('k get svc kube-dns -o jsonpath={.spec.ports[*].port}')).toBe('53 53 9153');
  });

  it('keep added fields unless asked', async () => {
    await sh('k set env deploy/coredns A=b; k rollout restart ds/kube-proxy');
    expect(await restore()).toEqual([]);
    expect(await names()).toEqual(['configmap/kube-proxy', 'deployment/coredns']);
    await restore([], true);
    expect(await names()).toEqual([]);
  });

  it('that are meant to be edited are restored only by name', async () => {
    await sh(`k annotate sc local-path storageclass.kubernetes.io/is-default-class-
      k -n metallb-system patch secret memberlist -p '{"data":null}'`);
    expect(await restore()).toEqual([]);
    expect(await restore(['storageclass/local-path', 'secret/memberlist'])).toHaveLength(3);
    expect(await names()).toEqual([]);
    await expect(restore(['configmap/other'])).rejects.toMatchObject({ code: 'USAGE' });
  });

  it('are named when missing, and a new ServiceAccount restarts its pods', async () => {
    await sh('k delete sa kube-proxy');
    const generation = async () => Number(await sh('k get ds kube-proxy -o jsonpath={.metadata.generation}'));
    const before = await generation();
    const seen = { ...observed, kube: observed.kube && { ...observed.kube, addons: await readAddons(kube) } };
    const [step] = objectSteps(spec, seen).first;
    expect(await step?.explain?.(ctx, tools())).toEqual([
      'serviceaccount/kube-proxy is missing',
      'restart the pods of DaemonSet kube-system/kube-proxy',
    ]);
    await step?.run(ctx, tools());
    expect(await generation()).toBe(before + 1);
  });

  it("have no difference in the API server's dry run after a foreign annotation", async () => {
    for (const { outline } of shippedObjects(spec, observed)) {
      const patch = mergePatch({ metadata: { annotations: { team: 'a' } } });
      await requestObject(kube, 'annotate', outline, { ...patch, query: { fieldManager: 'person' } });
    }
    expect(await edits()).toEqual([]);
  });
});

describe('admission', () => {
  const apiVersion = 'admissionregistration.k8s.io/v1';
  const hanging = { clientConfig: { url: 'https://127.0.0.1:8443' } };
  const ignored = { ...hanging, failurePolicy: 'Ignore' };
  const gone = { clientConfig: { service: { namespace: 'default', name: 'gone' } } };
  const policy = (kind: string, resource: string, rules: object, binding: object = {}): readonly KubeObject[] => {
    const resourceRules = [
      { apiGroups: ['*'], apiVersions: ['*'], operations: ['CREATE', 'UPDATE'], resources: [resource] },
    ];
    const metadata = { name: 'strict' };
    return [
      { apiVersion, kind, metadata, spec: { matchConstraints: { resourceRules }, ...rules } },
      { apiVersion, kind: `${kind}Binding`, metadata, spec: { policyName: 'strict', ...binding } },
    ];
  };
  const mutations = [
    { patchType: 'JSONPatch', jsonPatch: { expression: '[JSONPatch{op: "remove", path: "/no/such"}]' } },
  ];

  beforeAll(async () => {
    await applyObject(kube, { apiVersion: 'v1', kind: 'Node', metadata: { name: 'w1' } });
    for (const metadata of [
      { namespace: 'kube-system', name: 'kube-scheduler' },
      { namespace: 'kube-node-lease', name: 'w1' },
    ])
      await applyObject(kube, { apiVersion: 'coordination.k8s.io/v1', kind: 'Lease', metadata });
    await applyObject(kube, webhookFor('Validating', 'harmless', ['*/*'], { ...gone, failurePolicy: 'Ignore' }));
    const [program = '', ...args] = plane.under;
    const listen = "net.createServer((socket) => socket.on('error', () => {})).listen(8443, '127.0.0.1')";
    const server = execa(program, [...args, process.execPath, '-e', listen], { reject: false });
    return () => void server.kill();
  });

  async function blocked() {
    const { nodes, workloads } = await readKubeState(kube);
    const stages = [electionWrites(['kube-scheduler']), nodeWrites(nodes), podWrites(workloads)];
    return findBlockedWrites(ctx, kube, async () => kube, stages);
  }

  it.each<[string, readonly KubeObject[], string?]>([
    ['the Lease of kube-scheduler', [webhookFor('Validating', 'a', ['*'], ignored)], 'hangs'],
    ['the Lease of kube-scheduler', [webhookFor('Mutating', 'b', ['leases'], ignored)], 'hangs'],
    ['the status of node w1', [webhookFor('Mutating', 'c', ['nodes/status'], hanging)], 'hangs'],
    [
      'new pods of speaker',
      [webhookFor('Validating', 'd', ['pods'], gone), webhookFor('Mutating', 'e', ['pods'], gone)],
      'gone',
    ],
    [
      'updates of node w1',
      policy(
        'ValidatingAdmissionPolicy',
        'nodes',
        { validations: [{ expression: 'false' }] },
        { validationActions: ['Deny'] },
      ),
    ],
    [
      'the Lease of kube-scheduler',
      policy('MutatingAdmissionPolicy', 'leases', { mutations, reinvocationPolicy: 'Never', failurePolicy: 'Fail' }),
    ],
  ])('names what blocks %s (%#)', async (what, objects, failure = undefined) => {
    for (const object of objects) await applyObject(kube, object);
    const blockers = objects.filter(({ kind }) => !kind.endsWith('Policy'));
    try {
      const { by } = await until('the write is blocked', async () =>
        (await blocked()).find((one) => one.what === what),
      );
      const expected = blockers.map(({ kind, metadata: { name } }) => ({
        resource: kind.toLowerCase(),
        name,
        ...(failure === undefined ? { policy: name } : { webhook: `${name}.example.com`, failure }),
      }));
      expect(by).toEqual(expected);
    } finally {
      for (const object of blockers) await requestObject(kube, 'delete', object, { method: 'DELETE' });
    }
    await until('no write is blocked', async () => ((await blocked()).length === 0 ? true : undefined));
  });
});
