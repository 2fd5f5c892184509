// What machines need beyond the cluster: proxies and mirrors of registries.
import type { ConnectFailure } from '../../cluster/machines/inspect-host.ts';
import { hostPort } from '../../core/network/host-port.ts';
import { proxyFor } from '../../core/network/proxy.ts';
import { proxyVariables } from '../../node/containerd/proxy.ts';
import { apiRootOf } from '../../spec/settings/registries.ts';
import { type ClusterSpec, isNode, type MachineSpec } from '../../spec/types.ts';
import { type MachineCheck, type MachineProblem, reachableMachines } from './types.ts';

interface Outside {
  /** `the proxy`, `the mirror` */
  readonly kind: 'proxy' | 'registry';
  /** `proxy.example.com:3128` */
  readonly target: string;
}

/** Mirrors behind a proxy are not probed: only the proxy has to reach them. */
export function egressTargets(spec: ClusterSpec, machine: MachineSpec): readonly Outside[] {
  const { registries = {}, proxy = {} } = spec;
  const mirrors = Object.values(registries.mirrors ?? {}).flat();
  const roots = [...mirrors, ...(registries.default === undefined ? [] : [apiRootOf(registries.default)])];
  const variables = proxyVariables(spec) ?? {};
  const direct = roots.map((url) => new URL(url)).filter((url) => proxyFor(url, variables) === undefined);
  const found = [
    ...[proxy.http, proxy.https].flatMap((url) => (url === undefined ? [] : outside('proxy', new URL(url)))),
    ...(isNode(machine) ? direct.flatMap((url) => outside('registry', url)) : []),
  ];
  return [...new Map(found.map((each) => [each.target, each])).values()];
}

function outside(kind: Outside['kind'], { protocol, hostname, port }: URL): readonly Outside[] {
  return [{ kind, target: hostPort(hostname, port || (protocol === 'https:' ? 443 : 80)) }];
}

const WHY: Readonly<Record<ConnectFailure, string>> = {
  silent: 'it does not answer',
  unreachable: 'there is no route',
  refused: 'nothing listens there',
  unresolved: 'the machine cannot resolve the name',
};

/** The images of a new cluster come from the operator's host, so this is never more than a warning. */
export const egressCheck: MachineCheck = {
  id: 'machine-outside',
  title: 'every machine reaches its proxies and registries',
  find: (input) =>
    reachableMachines(input).flatMap(({ machine, inspection }): MachineProblem[] =>
      egressTargets(input.spec, machine).flatMap(({ kind, target }) => {
        const failure = inspection?.connectFailures[target];
        if (failure === undefined) return [];
        const where = kind === 'proxy' ? 'spec.proxy' : 'spec.registries';
        const fix =
          failure === 'unresolved'
            ? `add the name to the DNS of ${machine.name}, or correct ${where} in cluster.yaml`
            : `allow the connection in the firewalls, or correct ${where} in cluster.yaml`;
        return [
          { machine: machine.name, state: 'warning', what: `cannot reach the ${kind} ${target}: ${WHY[failure]}`, fix },
        ];
      }),
    ),
};
