// A kubeadm cluster for the survey: an API server on loopback, and hosts that only have facts.
import { adoptedFileText, type FileChoices } from '../../../src/adopt/cluster-file.ts';
import { adoptionReport } from '../../../src/adopt/report.ts';
import { type SurveyOptions, survey } from '../../../src/adopt/survey.ts';
import { silentContext } from '../../../src/core/context.ts';
import { QuorateError } from '../../../src/core/errors.ts';
import type { Machine } from '../../../src/machines/machine.ts';
import type { MachineFacts } from '../../../src/node/facts/facts.ts';
import type { Layout } from '../../../src/node/facts/layout.ts';
import { generateSharedMaterial } from '../../../src/pki/shared.ts';
import { parseSpec } from '../../../src/spec/load.ts';
import { startApi } from '../../helpers/api/kube-server.ts';
import { smallApi } from '../../helpers/assess/small-api.ts';
import { VERSION } from '../../support/versions.ts';
import { makeFacts } from '../node/helpers.ts';

export const ID = '0b6f3c1e-5a52-4c0e-9d57-2f1f6f0c8a11';
const ctx = silentContext();
const newCa = async () => (await generateSharedMaterial(ctx, Date.now())).cas.ca.certificate;
export const [CA, OTHER_CA] = [await newCa(), await newCa()];

export function host(address: string, layout: Layout, fields: Partial<MachineFacts> = {}): MachineFacts {
  const certificates = layout.node?.server === undefined ? {} : { [layout.caFile]: CA };
  return makeFacts({ hostname: layout.node?.name, addresses: [address], layout, certificates, ...fields });
}

export function node(name: string, address: string, metadata: object = {}, info: object = {}) {
  const isPlane = name.startsWith('cp');
  const role = 'node-role.kubernetes.io/control-plane';
  return {
    metadata: { name, labels: isPlane ? { [role]: '' } : {}, ...metadata },
    spec: { taints: isPlane ? [{ key: role, effect: 'NoSchedule' }] : [] },
    status: {
      addresses: [{ type: 'InternalIP', address }],
      conditions: [{ type: 'Ready', status: 'True' }],
      nodeInfo: { kubeletVersion: VERSION, ...info },
    },
  };
}

export interface World {
  readonly nodes: readonly object[];
  /** By the host that SSH connects to. Others are unreachable. */
  readonly hosts: Readonly<Record<string, MachineFacts | QuorateError>>;
  readonly pods?: readonly object[];
  readonly version?: string;
  /** More lines of ClusterConfiguration; null if kubeadm-config is missing. */
  readonly kubeadm?: string | null;
  /** host:port in cluster-info and kube-proxy. */
  readonly published?: string;
  /** Default: one for each host that has a member. */
  readonly members?: readonly (readonly [name: string, address: string])[];
  /** Exit code and output of other commands, by their first word, or by `ADDRESS WORD`. */
  readonly commands?: Readonly<Record<string, readonly [number, string]>>;
  readonly aliases?: Readonly<Record<string, { hostname: string }>>;
}

function configMaps({ kubeadm = '', published = '10.0.0.11:6443' }: World): Record<string, object | undefined> {
  const server = `server: https://${published}\n`;
  const settings = `apiVersion: kubeadm.k8s.io/v1beta4\nclusterName: kubernetes\n${kubeadm}`;
  return {
    'kube-system/kubeadm-config': kubeadm === null ? undefined : { ClusterConfiguration: settings },
    'kube-system/kube-root-ca.crt': { 'ca.crt': CA },
    'kube-system/kube-proxy': { 'kubeconfig.conf': server },
    'kube-public/cluster-info': { kubeconfig: server },
  };
}

function machineAt(world: World, address: string, isLost: (read: string) => boolean): Machine {
  const own = Object.values(world.hosts).flatMap((facts) =>
    'layout' in facts && facts.layout.member ? [[facts.layout.member.name, facts.addresses[0]]] : [],
  );
  const members = (world.members ?? own).map(([name, at], index) => ({
    ...{ ID: String(index + 1), name },
    ...{ peerURLs: [`https://${at}:2380`], clientURLs: [`https://${at}:2379`] },
  }));
  const statuses = members.map(({ ID, clientURLs }) => ({
    Endpoint: clientURLs[0],
    Status: { header: { member_id: ID }, leader: '1', version: '3.7.4' },
  }));
  const exec = async (_ctx: unknown, argv: readonly string[], options?: { allowFailure?: boolean }) => {
    const word = ['member', 'status', 'alarm'].find((one) => argv.some((part) => part.endsWith(one))) ?? argv[0];
    if (isLost(`${address} ${word}`)) throw new QuorateError('MACHINE_UNREACHABLE', 'the read was lost');
    const ofEtcd = word === 'member' ? { members } : word === 'status' ? statuses : {};
    const [exitCode, stdout] = world.commands?.[`${address} ${argv[0]}`] ??
      world.commands?.[argv[0] ?? ''] ?? [0, JSON.stringify(ofEtcd)];
    if (exitCode !== 0 && !options?.allowFailure) throw new QuorateError('COMMAND_FAILED', stdout);
    return { exitCode, stdout, stderr: '' };
  };
  const readFile = () => Promise.reject(new QuorateError('API_UNREACHABLE', 'the read was lost'));
  return { name: address, address, exec, readFile } as unknown as Machine;
}

/** `isLost`: asked before each read. */
export async function inspect(
  world: World,
  options: Partial<SurveyOptions> & FileChoices = {},
  isLost = (_read: string) => false,
) {
  const lists = smallApi({ nodes: world.nodes, pods: world.pods ?? [], services: [] });
  const api = await startApi(ctx, (request) => {
    if (isLost(request.path)) return { status: 500, body: { kind: 'Status', message: 'the read was lost' } };
    const [, namespace, name] = /namespaces\/([^/]+)\/configmaps\/(.+)/.exec(request.path) ?? [];
    const data = configMaps(world)[`${namespace}/${name}`];
    if (data !== undefined) return { body: { metadata: { namespace, name }, data } };
    if (request.path === '/version') return { body: { gitVersion: world.version ?? VERSION } };
    return request.path.endsWith('/namespaces/kube-system') ? { body: { metadata: { uid: ID } } } : lists(request);
  });
  try {
    const found = await survey(ctx, {
      hosts: [],
      kubeconfig: { connect: async () => api.kube },
      drivers: () => ({ kind: 'ssh', machine: (_spec, { address }) => machineAt(world, address, isLost) }),
      hostNameOf: async (_ctx, alias) => world.aliases?.[alias]?.hostname,
      readFacts: async (_ctx, { address }) => {
        if (isLost(`${address} facts`)) throw new QuorateError('MACHINE_UNREACHABLE', 'the read was lost');
        const facts = world.hosts[address] ?? new QuorateError('MACHINE_UNREACHABLE', `${address} is unreachable`);
        return facts instanceof QuorateError ? Promise.reject(facts) : facts;
      },
      ...options,
    });
    const text = adoptedFileText(found, options);
    const { spec } = parseSpec(text);
    const report = adoptionReport(found, spec);
    return { found, text, spec, report, ids: report.findings.map(({ id }) => id), requests: api.requests };
  } finally {
    await api.close();
  }
}
