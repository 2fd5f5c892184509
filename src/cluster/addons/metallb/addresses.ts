// MetalLB gives each Service of type LoadBalancer an address, and nodes announce it.
import { createHash } from 'node:crypto';
import { count } from '../../../core/terminal/format.ts';
import { abbreviateNames } from '../../../core/text.ts';
import { scaled } from '../../../core/time/time-factor.ts';
import { sleep } from '../../../core/time/wait.ts';
import { METALLB_NAMESPACE, metallb } from '../../../node/addons/metallb/metallb.ts';
import { inspectWith, type NextStep, repairWith, repairWithUp } from '../../advice/next-step.ts';
import type { V1Service } from '../../kube/api-types.ts';
import type { KubeClient } from '../../kube/client.ts';
import { lastWarning } from '../../pods/pod-trouble.ts';
import {
  type AddonCheck,
  type AddonCheckInput,
  type AddonProblem,
  changedAt,
  isOverdue,
  listCustom,
  logsOf,
  type Named,
  nameOf,
} from '../checks/check.ts';
import { checkBgpSessions } from './bgp-check.ts';
import { type Pool, poolUse, usedUp } from './pool.ts';

export const EXCLUDED_LABEL = 'node.kubernetes.io/exclude-from-external-load-balancers';
/** A second apart. On a busy host, a new status took three seconds. */
const HANDOVER_LOOKS = 5;
const KUBECTL = `quorate kubectl -n ${METALLB_NAMESPACE}`;

/** The fields of go.universe.tf/metallb/api/v1beta1 that are read here. */
interface Custom extends Named {
  readonly spec?: Pool['spec'] & {
    readonly nodeSelectors?: unknown;
    readonly serviceSelectors?: unknown;
    readonly preferredNodeSelectors?: unknown;
  };
  readonly status?: Readonly<
    Partial<Record<'result' | 'errorSummary' | 'node' | 'serviceName' | 'serviceNamespace', string>>
  >;
}

export const listMetallb = (input: Pick<AddonCheckInput, 'ctx' | 'kube'>, plural: string): Promise<Custom[]> =>
  listCustom(input, `metallb.io/v1beta1/namespaces/${METALLB_NAMESPACE}/${plural}`);

export const addressOf = ({ status }: V1Service): string | undefined => status?.loadBalancer?.ingress?.[0]?.ip;

/** A Service with a class belongs to another controller. */
export async function readBalancedServices(kube: KubeClient): Promise<readonly V1Service[]> {
  const { items } = await kube.list('Service', { fieldSelector: 'spec.type=LoadBalancer' });
  return items.filter(({ metadata, spec }) => !spec?.loadBalancerClass && !metadata?.deletionTimestamp);
}

export const announceAddresses: AddonCheck = {
  id: 'service-addresses',
  title: 'the addresses of Services are assigned and announced',
  addon: metallb.id,
  name: 'MetalLB',
  pods: { namespace: METALLB_NAMESPACE, names: ['controller', 'speaker'] },
  run: async (input) => {
    const { kube, observed } = input;
    const [services, pools, states, first] = await Promise.all([
      readBalancedServices(kube),
      listMetallb(input, 'ipaddresspools'),
      listMetallb(input, 'configurationstates'),
      readAnnounced(input),
    ]);
    // The states of speakers outlive their nodes.
    const invalid = states.find(
      ({ metadata, status }) =>
        status?.result === 'Invalid' &&
        (metadata?.name === 'controller' || isLive(input, metadata?.name?.replace(/^speaker-/, ''))),
    );
    if (invalid !== undefined) return { summary: '', problems: [invalidConfiguration(input, invalid)] };
    const due = services.filter((one) => !first.all.includes(nameOf(one)) && isOverdue(observed, changedAt(one)));
    const use = poolUse(pools, services);
    const pool = use && { used: use.used, limit: use.limit };
    const pending = services.filter((one) => !addressOf(one));
    // No wait helps these, so they get no grace.
    const starved = use && use.used >= use.limit ? pending.filter(takesAnyAddress) : [];
    const { notes, problems: stuck } = await unassigned(
      input,
      due.filter((one) => pending.includes(one) && !starved.includes(one)),
    );
    const problems = [...(use && starved.length > 0 ? [usedUp(use, starved)] : []), ...stuck];
    const expected = await withEndpoints(input, due.filter(addressOf));
    const { all: announced, onLink } = await afterHandover(input, expected, first);
    const silent = await unannounced(
      input,
      expected.filter((one) => !announced.includes(nameOf(one))),
    );
    const waits = pending.length === 0 ? '' : `, ${pending.length} without an address`;
    const summary = `${new Set(announced).size} of ${count(services.length, 'Service')}${waits}`;
    if (!usesBgp(input)) return { summary, problems: [...problems, ...silent], notes, pool };
    const routed = services.filter((one) => !onLink.includes(nameOf(one)));
    const bgp = await checkBgpSessions(input, new Map(routed.map((one) => [nameOf(one), addressOf(one)])));
    return {
      summary: `${summary}, ${bgp.summary}`,
      problems: [...problems, ...silent, ...bgp.problems],
      notes: [...(bgp.notes ?? []), ...notes],
      pool,
    };
  },
};

/** Services as namespace/name. */
interface Announced {
  readonly all: readonly string[];
  readonly onLink: readonly string[];
}

async function readAnnounced(input: AddonCheckInput): Promise<Announced> {
  // A node that is cut off from the API goes on announcing. The condition `nodes-current` judges its rules.
  const mayAnnounce = (node = '') => isLive(input, node) || isCandidate(input, node);
  const servicesIn = async (plural: string) =>
    (await listMetallb(input, plural)).flatMap(({ status }) =>
      mayAnnounce(status?.node) ? `${status?.serviceNamespace}/${status?.serviceName}` : [],
    );
  const [onLink, routed] = await Promise.all([servicesIn('servicel2statuses'), servicesIn('servicebgpstatuses')]);
  return { all: [...onLink, ...routed], onLink };
}

/** While an address moves, it has no status: the old one is deleted before a speaker writes the new one. */
async function afterHandover(
  input: AddonCheckInput,
  expected: readonly V1Service[],
  first: Announced,
): Promise<Announced> {
  let { all, onLink } = first;
  for (let look = 0; look < HANDOVER_LOOKS && !expected.every((one) => all.includes(nameOf(one))); look++) {
    await sleep(scaled(1_000), input.ctx);
    const next = await readAnnounced(input);
    // Another address may be moving by now.
    [all, onLink] = [all.concat(next.all), onLink.concat(next.onLink)];
  }
  return { all, onLink };
}

/** It asks for no particular address or pool, and is not IPv6 only. */
function takesAnyAddress({ metadata, spec }: V1Service): boolean {
  const wishes = Object.keys(metadata?.annotations ?? {}).filter((key) =>
    /^metallb\..*\/(loadBalancerIPs|address-pool)$/.test(key),
  );
  return !spec?.loadBalancerIP && wishes.length === 0 && spec?.ipFamilies?.includes('IPv4') !== false;
}

function usesBgp({ fleet }: AddonCheckInput): boolean {
  return fleet.spec.services?.bgp !== undefined;
}

function invalidConfiguration(input: AddonCheckInput, { status }: Custom): AddonProblem {
  return {
    found: `MetalLB rejects its configuration, so a speaker that restarts announces nothing: ${status?.errorSummary}`,
    command: `${KUBECTL} get ipaddresspools,${usesBgp(input) ? 'bgpadvertisements,bgppeers' : 'l2advertisements'}`,
    kind: 'inspect',
    does: 'lists the pools and advertisements; correct or delete the one that the message names',
    isCertain: true,
  };
}

/** The controller reports an address that it cannot give. Without a word from it, it is stuck. */
async function unassigned({ kube, observed }: AddonCheckInput, services: readonly V1Service[]) {
  const [notes, stuck]: [Pick<AddonProblem, 'found' | 'command'>[], string[]] = [[], []];
  for (const service of services) {
    const { namespace = '', name = '', annotations = {} } = service.metadata ?? {};
    const why = await lastWarning(kube, 'Service', service.metadata);
    // Events expire after an hour.
    const hasWish = service.spec?.loadBalancerIP || Object.keys(annotations).some((key) => key.startsWith('metallb.'));
    const isOld = observed.takenAtMs - changedAt(service).getTime() > 3_000_000;
    if (why === undefined && !hasWish && !isOld) stuck.push(nameOf(service));
    else {
      const found = `Service ${nameOf(service)} has no address${why === undefined ? '' : `: ${why}`}`;
      notes.push({ found, command: `quorate kubectl -n ${namespace} describe service ${name}` });
    }
  }
  const found = `MetalLB's controller has not answered for ${abbreviateNames(stuck)}`;
  return {
    notes,
    problems: stuck.length === 0 ? [] : [{ found, ...logsOf(METALLB_NAMESPACE, 'deployment/controller') }],
  };
}

/** No speaker announces a Service without ready endpoints, which is the application's own fault. */
async function withEndpoints(input: AddonCheckInput, services: readonly V1Service[]): Promise<readonly V1Service[]> {
  const serving: V1Service[] = [];
  for (const service of services) {
    const { namespace, name } = service.metadata ?? {};
    const slices = await input.kube.list('EndpointSlice', {
      namespace,
      labelSelector: `kubernetes.io/service-name=${name}`,
    });
    const isServing = slices.items.some(
      (slice) =>
        slice.endpoints?.some(({ conditions }) => conditions?.ready !== false) &&
        isOverdue(input.observed, changedAt(slice)),
    );
    if (isServing) serving.push(service);
  }
  return serving;
}

async function unannounced(input: AddonCheckInput, silent: readonly V1Service[]): Promise<readonly AddonProblem[]> {
  if (silent[0] === undefined) return [];
  const { why, ...next } = await whyUnannounced(input, silent[0]);
  const names = silent.map((service) => `${nameOf(service)} (${addressOf(service)})`);
  return [{ found: `no node announces ${abbreviateNames(names)}${why === undefined ? '' : `: ${why}`}`, ...next }];
}

async function whyUnannounced(
  input: AddonCheckInput,
  service: V1Service,
): Promise<Omit<AddonProblem, 'found'> & { readonly why?: string }> {
  const kind = usesBgp(input) ? 'BGPAdvertisement' : 'L2Advertisement';
  const advertisements = await listMetallb(input, `${kind.toLowerCase()}s`);
  if (advertisements.length === 0) return { why: `there is no ${kind}`, ...repairWithUp('creates it again') };
  const workers = input.seen.nodes.filter(({ ready, roles }) => ready && !roles.includes('control-plane'));
  if (workers.length > 0 && workers.every(({ labels }) => EXCLUDED_LABEL in labels))
    return {
      why: `every worker has the label ${EXCLUDED_LABEL}`,
      command: `quorate kubectl label node ${workers.map(({ name }) => name).join(' ')} ${EXCLUDED_LABEL}-`,
      kind: 'repair',
      does: 'removes the label',
    };
  if (usesBgp(input))
    return inspectWith(
      `${KUBECTL} get bgpadvertisements,bgppeers -o yaml`,
      'shows which nodes have a peer; with externalTrafficPolicy: Local, only nodes with its pods count',
    );
  const isPlain = advertisements.every(
    ({ spec }) => !(spec?.nodeSelectors ?? spec?.serviceSelectors ?? spec?.preferredNodeSelectors),
  );
  const elected =
    isPlain && (await listMetallb(input, 'ipaddresspools')).length === 1 ? await electedFor(input, service) : undefined;
  if (elected !== undefined)
    return {
      why: `the speakers leave ${nameOf(service)} to the one on ${elected.name}, which does not follow the API`,
      ...(elected.ready ? restartSpeaker(elected.name) : excludeNode(elected.name)),
    };
  return {
    command: `${KUBECTL} get l2advertisements -o yaml`,
    kind: 'inspect',
    does: 'shows which pools and nodes are advertised; with externalTrafficPolicy: Local, only nodes with its pods count',
  };
}

function isLive({ seen }: AddonCheckInput, node = ''): boolean {
  return seen.nodes.some(({ name, ready }) => name === node && ready);
}

/** Its machine runs, and no label keeps addresses from it. */
function isCandidate({ observed, seen }: AddonCheckInput, name: string): boolean {
  const labels = seen.nodes.find((node) => node.name === name)?.labels;
  return labels !== undefined && !(EXCLUDED_LABEL in labels) && observed.machines[name]?.facts !== undefined;
}

/** The node that the speakers elect, as in speaker/layer2_controller.go. */
async function electedFor(input: AddonCheckInput, service: V1Service) {
  if (service.spec?.externalTrafficPolicy === 'Local') return undefined;
  const pods = await input.kube.list('Pod', { namespace: METALLB_NAMESPACE, labelSelector: 'component=speaker' });
  const rank = (node: string) =>
    createHash('sha256')
      .update(`${node}#${addressOf(service)}`)
      .digest();
  return input.seen.nodes
    .filter(({ name }) => isCandidate(input, name) && pods.items.some(({ spec }) => spec?.nodeName === name))
    .sort((a, b) => rank(a.name).compare(rank(b.name)))[0];
}

export function restartSpeaker(node: string): NextStep {
  const command = `${KUBECTL} delete pod -l component=speaker --field-selector spec.nodeName=${node}`;
  return repairWith(command, `restarts the speaker on ${node}; other nodes take its addresses meanwhile`);
}

export function excludeNode(node: string): NextStep {
  return repairWith(
    `quorate kubectl label node ${node} ${EXCLUDED_LABEL}=`,
    `lets other nodes take the addresses of ${node}; remove the label once ${node} reaches the API again`,
  );
}
