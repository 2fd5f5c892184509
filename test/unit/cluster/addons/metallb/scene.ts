// Three workers with a router each, on a simulated API.
import type { Toolbox } from '../../../../../src/change/plan/toolbox.ts';
import { QuorateError } from '../../../../../src/core/errors.ts';
import { EXCLUDE_FROM_LOAD_BALANCERS } from '../../../../../src/node/kubelet/node-labels.ts';
import { type BgpSettings, ZONE_LABEL } from '../../../../../src/spec/settings/applications.ts';
import type { ClusterSpec } from '../../../../../src/spec/types.ts';
import { mergePatch } from '../../../../helpers/api/merge-patch.ts';
import { recordingContext } from '../../../../helpers/context.ts';
import { recordingTools } from '../../../../helpers/recording-tools.ts';
import { SimulatedApi } from '../../../../helpers/simulated-cluster/api.ts';
import { makeSpec } from '../../../../helpers/spec/spec.ts';

export const NODES: readonly string[] = ['w1', 'w2', 'w3'];
const routerOf = (node: string): string => `192.0.2.${node.slice(1)}`;

export const BGP: BgpSettings = {
  localASN: 64512,
  peers: NODES.map((node) => ({ address: routerOf(node), asn: 64500, zones: [node] })),
};

export function specWith(bgp: BgpSettings | undefined): ClusterSpec {
  return makeSpec({ workers: 3, overrides: { services: { addresses: ['198.51.100.0/24'], ...(bgp && { bgp }) } } });
}

export type Link = 'up' | 'closed' | 'dead' | 'flapping' | 'foreign' | 'unreadable';

export class Scene {
  readonly ctx = recordingContext();
  readonly api = new SimulatedApi(NODES, [{ name: 'web', nodes: ['w1'] }]);
  readonly tools: Toolbox;
  links: Record<string, Link> = {};
  /** The nodes that announce shop/web, unless their label excludes them. */
  announcers: () => readonly string[] = () => NODES;
  isSpeakerStuck = false;
  #port = 40_000;

  constructor(spec: ClusterSpec = specWith(BGP)) {
    const { tools } = recordingTools(spec);
    const machine = (name: string) =>
      recordingTools(spec, ([program]) => (program === 'ss' ? this.#sockets(name) : '')).tools.fleet.machine(name);
    const kube = this.api.client(this.ctx);
    this.tools = { ...tools, fleet: { ...tools.fleet, machine }, kube: async () => kube };
    for (const node of NODES) mergePatch(this.api.nodes, { [node]: { metadata: { labels: { [ZONE_LABEL]: node } } } });
    this.api.onRequest = () => this.#writeStatuses();
  }

  label(node: string): string | undefined {
    return this.api.nodes[node]?.metadata?.labels?.[EXCLUDE_FROM_LOAD_BALANCERS];
  }

  #writeStatuses(): void {
    const statuses = this.announcers()
      .filter((node) => this.isSpeakerStuck || this.label(node) === undefined)
      .map((node) => ({
        metadata: { namespace: 'metallb-system' },
        status: { node, serviceNamespace: 'shop', serviceName: 'web', peers: [`quorate-${routerOf(node)}`] },
      }));
    this.api.objects.set('ServiceBGPStatus', statuses);
  }

  #sockets(node: string): string {
    const link = this.links[node];
    if (link === 'unreadable') throw new QuorateError('MACHINE_UNREACHABLE', 'connection lost');
    if (link === 'closed') return '';
    const port = link === 'flapping' ? ++this.#port : 40_000;
    const owner = `users:(("${link === 'foreign' ? 'bird' : 'speaker'}",pid=912,fd=14))`;
    const times = `lastsnd:12 lastrcv:${link === 'dead' ? 6_400 : 1_900} lastack:12`;
    return `0      0      10.88.0.21:${port} ${routerOf(node)}:179 ${owner} cubic rto:204 ${times}\n`;
  }
}
