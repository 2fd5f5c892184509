// What applications lose when a built-in add-on changes or goes.

import { listCustom, type Named, nameOf } from '../../cluster/addons/checks/check.ts';
import { readRoutes } from '../../cluster/addons/checks/routes.ts';
import { addressOf, listMetallb, readBalancedServices } from '../../cluster/addons/metallb/addresses.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import { livePods } from '../../cluster/pods/pods.ts';
import type { Context } from '../../core/context.ts';
import { abbreviateNames } from '../../core/text.ts';
import type { ObjectName } from '../../node/addons/addon.ts';
import { GATEWAY_NAME } from '../../node/addons/gateway/gateway.ts';
import { METALLB_POOL } from '../../node/addons/metallb/metallb.ts';
import { parseRange } from '../../spec/network/address-range.ts';
import { parseIPv4 } from '../../spec/network/cidr.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { Step, StepDetail } from '../plan/step.ts';
import { planWarning } from '../plan/warnings.ts';

interface Input {
  readonly ctx: Context;
  readonly kube: KubeClient;
  readonly spec: ClusterSpec;
  /** The objects of that kind that change or go. */
  readonly names: readonly string[];
}

interface Loss {
  readonly kind: string;
  /** A changed object counts too, not only a deleted one. */
  readonly ifChanged?: true;
  readonly who: string;
  readonly lose: string;
  list(input: Input): Promise<readonly string[]>;
}

const LOSSES: readonly Loss[] = [
  {
    kind: 'IPAddressPool',
    ifChanged: true,
    who: 'Services',
    lose: 'lose their address; DNS records and clients may still have it',
    list: servicesOutside,
  },
  {
    kind: 'BGPPeer',
    ifChanged: true,
    who: 'BGP peers',
    lose: 'lose their current sessions and routes, which resets connections',
    list: async ({ names }) => names,
  },
  { kind: 'GatewayClass', who: 'routes and Ingresses', lose: 'lose their gateway', list: servedRoutes },
  { kind: 'RuntimeClass', who: 'pods', lose: 'lose their runtime, and cannot start again', list: podsOfClasses },
];

/** Undefined if nobody can lose anything by these objects. */
export function explainLosses(objects: readonly ObjectName[], how: 'changed' | 'deleted'): Step['explain'] {
  const namesOf = (kind: string) => objects.flatMap((one) => (one.kind === kind ? one.metadata.name : []));
  const losses = LOSSES.filter(({ kind, ifChanged }) => namesOf(kind).length > 0 && (how === 'deleted' || ifChanged));
  if (losses.length === 0) return undefined;
  return async (ctx, { fleet: { spec }, kube }) => {
    const details: StepDetail[] = [];
    for (const { kind, who, lose, list } of losses) {
      let found: readonly string[] = [];
      const read = async () => {
        found = await list({ ctx, spec, kube: await kube(ctx), names: namesOf(kind) });
        return found;
      };
      details.push(...(await planWarning(`the ${who}`, read, () => `these ${who} ${lose}: ${abbreviateNames(found)}`)));
      details.push(...found.map((name) => `- ${name}`));
    }
    return details;
  };
}

async function servicesOutside(input: Input): Promise<readonly string[]> {
  const [services, pools] = await Promise.all([readBalancedServices(input.kube), listMetallb(input, 'ipaddresspools')]);
  const rangesOf = (isOwn: boolean) =>
    pools.flatMap(({ metadata, spec }) => ((metadata?.name === METALLB_POOL) === isOwn ? (spec?.addresses ?? []) : []));
  const has = (ranges: readonly string[], address = '') =>
    ranges
      .map((text) => parseRange(text.replaceAll(' ', '')))
      .some((range) => {
        const number = parseIPv4(address) ?? -1;
        return range !== undefined && range.first <= number && number <= range.last;
      });
  const wanted = input.spec.services?.addresses;
  const [before, after] = [[...rangesOf(true), ...rangesOf(false)], wanted ? [...wanted, ...rangesOf(false)] : []];
  return services.flatMap((one) =>
    has(before, addressOf(one)) && !has(after, addressOf(one)) ? `${nameOf(one)} (${addressOf(one)})` : [],
  );
}

interface Ingress extends Named {
  readonly spec?: { readonly ingressClassName?: string; readonly rules?: readonly { readonly host?: string }[] };
}

async function servedRoutes(input: Input): Promise<readonly string[]> {
  const [{ routes }, ingresses] = await Promise.all([
    readRoutes(input),
    listCustom<Ingress>(input, 'networking.k8s.io/v1/ingresses'),
  ]);
  const describe = (object: Named, hosts: readonly string[] = []) =>
    `${nameOf(object)}${hosts.length === 0 ? '' : ` (${hosts.join(' ')})`}`;
  return [
    ...routes.map((route) => describe(route, route.spec.hostnames)),
    ...ingresses
      .filter(({ spec }) => (spec?.ingressClassName ?? GATEWAY_NAME) === GATEWAY_NAME)
      .map((one) =>
        describe(
          one,
          one.spec?.rules?.flatMap(({ host }) => host ?? []),
        ),
      ),
  ];
}

async function podsOfClasses({ kube, names }: Input): Promise<readonly string[]> {
  const running = (await livePods(kube)).filter(({ status }) => status?.phase === 'Running');
  return running.filter(({ spec }) => names.includes(spec?.runtimeClassName ?? '')).map(nameOf);
}
