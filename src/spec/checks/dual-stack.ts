// The IPv6 halves of the subnets, and the IPv6 addresses of machines.

import { DEFAULTS } from '../defaults.ts';
import { splitFamilies } from '../network/cidr.ts';
import { type Cidr6, canonicalIPv6, cidr6Contains, localAddress6, parseCidr6 } from '../network/dual-stack.ts';
import { invalid, type SpecFinding, type SpecPath, unsupported } from '../problem.ts';
import type { CheckedMachine, SpecView } from './view.ts';

/** Each node gets a /64, and the controller manager tracks 2^16 of them. The limit for Services is kubeadm's. */
const SUBNETS = {
  podSubnet: { shortest: 48, longest: 64, example: 'fd42::/56' },
  serviceSubnet: { shortest: 108, longest: 124, example: 'fd43::/112' },
} as const;
type Field = keyof typeof SUBNETS;
const FIELDS = Object.keys(SUBNETS) as readonly Field[];

/** 2000::/3 and fc00::/7. */
const ROUTABLE = /^([23]\w{3}|f[cd]\w{2}):/;
const NOT_ROUTABLE = 'is neither global nor unique local (fd00::/8)';

const pathOf = (field: Field): SpecPath => ['spec', 'networking', field];
const isNode = ({ role }: CheckedMachine): boolean => role === 'control-plane' || role === 'worker';

/** `view`: with the subnets as they are written. */
export function* checkDualStack(view: SpecView): Iterable<SpecFinding> {
  const { networking, cloud } = view.spec;
  if (networking === null || FIELDS.some((field) => networking?.[field] === null)) return;
  const halves = FIELDS.map((field) => splitFamilies(networking?.[field] ?? '').v6);
  if (halves.every((half) => half === undefined)) return yield* checkSingleStack(view);
  for (const field of FIELDS) yield* checkSubnet(view, field);
  const [pods, services] = halves.map((half) => parseCidr6(half));
  if (pods && services && cidr6Contains(pods, services.address)) {
    const message = `service subnet ${services.network} overlaps the pod subnet ${pods.network}`;
    yield invalid(pathOf('serviceSubnet'), message, 'choose subnets that do not overlap');
  }
  if (cloud) {
    const message = 'dual stack is not supported with a cloud controller manager';
    yield unsupported(['spec', 'cloud'], message, 'remove the IPv6 networks from podSubnet and serviceSubnet');
  }
  yield* checkMachines(view, [pods ?? [], services ?? []].flat());
}

function* checkSingleStack({ machines }: SpecView): Iterable<SpecFinding> {
  for (const { draft, path, title } of machines) {
    if (typeof draft.address6 !== 'string') continue;
    const fix = 'remove it, or add IPv6 networks to podSubnet and serviceSubnet';
    yield invalid([...path, 'address6'], `address6 of ${title} has no effect: the cluster is not dual stack`, fix);
  }
}

function* checkSubnet({ spec, machines }: SpecView, field: Field): Iterable<SpecFinding> {
  const { shortest, longest, example } = SUBNETS[field];
  const written = spec.networking?.[field] ?? DEFAULTS[field];
  const { v4, v6 } = splitFamilies(written);
  const problem = (what: string, instead: string = example) =>
    invalid(pathOf(field), `${field} ${what}`, `write, for example: ${field}: "${v4},${instead}"`, {
      fallback: ['spec', 'networking'],
    });
  const cidr = parseCidr6(v6);
  const nodeBits = field === 'podSubnet' ? Math.ceil(Math.log2(Math.max(1, machines.filter(isNode).length))) : 0;
  if (v6 === undefined) yield problem('has no IPv6 network: dual stack needs one for both pods and Services');
  else if (cidr === undefined) yield problem(`${v6} is not an IPv6 network`);
  else if (written.startsWith(v6)) yield problem('must begin with its IPv4 network: the control plane uses IPv4', v6);
  else if (!ROUTABLE.test(cidr.address)) yield problem(`${v6} ${NOT_ROUTABLE}`);
  else if (cidr.prefixLength < shortest || cidr.prefixLength > longest - nodeBits)
    yield problem(`${v6} must be from /${shortest} to /${longest - nodeBits}`);
  else if (!cidr.network.startsWith(`${cidr.address}/`)) yield problem(`${v6} has host bits set`, cidr.network);
}

function* checkMachines({ machines }: SpecView, subnets: readonly Cidr6[]): Iterable<SpecFinding> {
  const owners = new Map<string | undefined, string>();
  for (const machine of machines.filter(isNode)) {
    const { draft, path, title, driver } = machine;
    if (draft.address6 === null || driver === undefined) continue;
    const derived = driver === 'ssh' ? undefined : localAddress6(machine.address ?? '');
    const written = draft.address6 ?? derived;
    const address = canonicalIPv6(written ?? '');
    const problem = derived === '' ? undefined : addressProblem(written, derived, owners.get(address), subnets);
    owners.set(address, title);
    const fix =
      derived === undefined
        ? 'write the address that this shows on the machine: ip -6 address show scope global'
        : 'remove address6, or choose other subnets';
    if (problem !== undefined)
      yield invalid([...path, 'address6'], `address6 of ${title} ${problem}`, fix, { fallback: path });
  }
}

function addressProblem(
  written: string | undefined,
  derived: string | undefined,
  owner: string | undefined,
  subnets: readonly Cidr6[],
): string | undefined {
  if (written === undefined) return 'is missing: every node of a dual-stack cluster needs an IPv6 address';
  const address = canonicalIPv6(written);
  if (address === undefined) return 'is not an IPv6 address';
  if (derived !== undefined && address !== derived) return `follows from its IPv4 address, and is ${derived}`;
  if (!ROUTABLE.test(address)) return NOT_ROUTABLE;
  if (owner !== undefined) return `is also the address of ${owner}`;
  const inside = subnets.find((subnet) => cidr6Contains(subnet, address));
  return inside && `is inside ${inside.network}`;
}

/** For the checks of IPv4 networks. */
export function withoutIPv6(view: SpecView): SpecView {
  if (!view.spec.networking) return view;
  const networking = { ...view.spec.networking };
  for (const field of FIELDS) networking[field] &&= splitFamilies(networking[field]).v4;
  return { ...view, spec: { ...view.spec, networking } };
}
