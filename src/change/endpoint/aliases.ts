// Other names for an address of the API. A client can only use a name that an API server's certificate has. Pure.
import { isIP } from 'node:net';
import type { Observed } from '../../cluster/observed.ts';
import { hostPort } from '../../core/network/host-port.ts';
import { tryParseCertificate } from '../../pki/inspect.ts';
import { isSubdomain, splitEndpoint } from '../../spec/syntax.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import type { MachineUse } from '../load-balancers/api-connections.ts';
import { isCurrent } from './addresses.ts';
import { apiCertificateOf } from './certificate.ts';

const BUILT_IN = /^(localhost|kubernetes(\.default(\.svc(\..+)?)?)?)$/;

/** The certificates' names, with the ports of `addresses`. */
export function possibleAliases(spec: ClusterSpec, { machines }: Observed, addresses: readonly string[]): string[] {
  const names = Object.values(machines)
    .flatMap(({ facts }) => tryParseCertificate(facts && apiCertificateOf(facts))?.sans ?? [])
    .filter((name) => isIP(name) === 0 && isSubdomain(name) && !BUILT_IN.test(name));
  const all = names.flatMap((name) => addresses.map((address) => hostPort(name, splitEndpoint(address).port ?? 0)));
  return [...new Set(all)].filter((alias) => !addresses.includes(alias) && !isCurrent(spec, alias));
}

/** The names that a machine resolves to one of `addresses` alone, each with the machine or address behind it. */
export function resolvedAliases(
  spec: ClusterSpec,
  uses: readonly { readonly machine: MachineSpec; readonly use: MachineUse }[],
  addresses: readonly string[],
): Record<string, string> {
  const aliases: Record<string, string> = {};
  for (const { machine, use } of uses) {
    for (const { address, target } of use.resolved) {
      const place = target.replace(/^127\.[\d.]+/, machine.address);
      const isOnly = use.resolved.every((other) => other.address !== address || other.target === target);
      if (address === target || !isOnly || !addresses.includes(place)) continue;
      aliases[address] = spec.machines.find((one) => one.address === splitEndpoint(place).host)?.name ?? place;
    }
  }
  return aliases;
}
