// Traefik reads the routes of its Gateways, and answers at its Service.
import { count } from '../../../core/terminal/format.ts';
import { abbreviateNames } from '../../../core/text.ts';
import { GATEWAY_CONTROLLER, GATEWAY_NAME, GATEWAY_NAMESPACE, gateway } from '../../../node/addons/gateway/gateway.ts';
import { askFromMachine } from './ask.ts';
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
} from './check.ts';

const API = 'gateway.networking.k8s.io/v1';
const KUBECTL = `quorate kubectl -n ${GATEWAY_NAMESPACE}`;

type Conditions = readonly {
  readonly type: string;
  readonly status: string;
  readonly message?: string;
  readonly observedGeneration?: number;
}[];

interface Gateway extends Named {
  readonly spec: { readonly gatewayClassName: string };
  readonly status?: {
    readonly conditions?: Conditions;
    readonly listeners?: readonly { readonly name: string; readonly conditions: Conditions }[];
  };
}

export interface Route extends Named {
  readonly spec: {
    readonly hostnames?: readonly string[];
    readonly parentRefs?: readonly { readonly name: string; readonly namespace?: string }[];
  };
  readonly status?: {
    readonly parents?: readonly { readonly controllerName: string; readonly conditions: Conditions }[];
  };
}

/** The Gateways of quorate's class, and the routes that name them. */
export async function readRoutes(input: Pick<AddonCheckInput, 'ctx' | 'kube'>) {
  const [all, ...lists] = await Promise.all([
    listCustom<Gateway>(input, `${API}/gateways`),
    listCustom<Route>(input, `${API}/httproutes`),
    listCustom<Route>(input, `${API}/grpcroutes`),
  ]);
  const gateways = all.filter(({ spec }) => spec.gatewayClassName === GATEWAY_NAME);
  const names = gateways.map(nameOf);
  const isAttached = ({ metadata, spec }: Route) =>
    spec.parentRefs?.some(({ name, namespace = metadata?.namespace }) => names.includes(`${namespace}/${name}`));
  return { gateways, routes: lists.flat().filter(isAttached) };
}

const conditionsOf = ({ status }: Route): Conditions =>
  (status?.parents ?? []).flatMap(({ controllerName, conditions }) =>
    controllerName === GATEWAY_CONTROLLER ? conditions : [],
  );

export const serveRoutes: AddonCheck = {
  id: 'routes',
  title: 'the gateway serves its routes',
  addon: gateway.id,
  name: 'Traefik',
  pods: { namespace: GATEWAY_NAMESPACE, names: [GATEWAY_NAME] },
  run: async (input) => {
    const [{ gateways, routes }, unanswered] = await Promise.all([readRoutes(input), whyUnanswered(input)]);
    const isIgnored = (object: Named, conditions: Conditions = []) =>
      !conditions.some(({ observedGeneration }) => observedGeneration === object.metadata?.generation) &&
      isOverdue(input.observed, changedAt(object));
    const own = gateways.filter(
      ({ metadata }) => metadata?.namespace === GATEWAY_NAMESPACE && metadata.name === GATEWAY_NAME,
    );
    const unread = [
      ...gateways.filter((one) => isIgnored(one, one.status?.conditions)),
      ...routes.filter((one) => isIgnored(one, conditionsOf(one))),
    ];
    const ignoring = {
      found: `Traefik has not read ${abbreviateNames(unread.map(nameOf))}`,
      ...logsOf(GATEWAY_NAMESPACE, `deployment/${GATEWAY_NAME}`),
    };
    const broken = own.flatMap(withoutListener);
    const refusalOf = (route: Route) => conditionsOf(route).find(({ status }) => status === 'False');
    const notes = routes.filter(refusalOf).map((route) => ({
      found: `route ${nameOf(route)} is not served: ${refusalOf(route)?.message || refusalOf(route)?.type}`,
      command: `quorate kubectl -n ${route.metadata?.namespace} get httproutes,grpcroutes -o yaml`,
    }));
    const problems = [...unanswered, ...broken, ...(unread.length > 0 && broken.length === 0 ? [ignoring] : [])];
    return { summary: `${routes.length - notes.length} of ${count(routes.length, 'route')}`, problems, notes };
  },
};

/** One bad listener beside a good one is the user's own, such as one whose certificate is not issued yet. */
function withoutListener({ status }: Gateway): readonly AddonProblem[] {
  const refusals = (status?.listeners ?? []).map(({ name, conditions }) => {
    const refusal = conditions.find(({ type, status: is }) => is === 'False' && type !== 'Conflicted');
    return refusal && `${name}: ${refusal.message}`;
  });
  if (refusals.length === 0 || refusals.includes(undefined)) return [];
  const found = `the Gateway ${GATEWAY_NAME} has no valid listener: ${refusals.join('; ')}`;
  return [
    {
      found,
      command: `${KUBECTL} edit gateway ${GATEWAY_NAME}`,
      kind: 'inspect',
      does: 'opens the Gateway; Traefik has the ports 80 and 443',
      isCertain: true,
    },
  ];
}

/** Any status counts: without a route, Traefik answers with 404. */
async function whyUnanswered(input: AddonCheckInput): Promise<readonly AddonProblem[]> {
  const { spec } = await input.kube.get('Service', { namespace: GATEWAY_NAMESPACE, name: GATEWAY_NAME });
  const { error } = await askFromMachine(input, [`http://${spec?.clusterIP}/`, '-H', 'Host: health.invalid']);
  if (error === undefined) return [];
  const found = `the gateway's Service does not answer on port 80: ${error}`;
  return [
    {
      found,
      command: `${KUBECTL} get service,endpointslices,networkpolicies`,
      kind: 'inspect',
      does: 'shows whether the Service has endpoints, and what may block them',
    },
  ];
}
