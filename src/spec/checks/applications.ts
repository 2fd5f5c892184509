// Checks of services, gateway and containerd.

import { DEFAULTS, LOCAL_PREFIX_LENGTH } from '../defaults.ts';
import { type AddressRange, parseRange } from '../network/address-range.ts';
import { cidrOf, formatCidr, formatIPv4, hasHostBits, nthAddress, parseCidr, parseIPv4 } from '../network/cidr.ts';
import { invalid, type SpecFinding, type SpecPath, warning } from '../problem.ts';
import { RUNC_SHIM } from '../settings/applications.ts';
import { hasIPv6, IPV6_UNSUPPORTED, LABEL_NAME, LABEL_VALUE } from '../syntax.ts';
import { checkBgp } from './bgp.ts';
import { checkDns } from './dns.ts';
import { RESERVED } from './networks.ts';
import type { SpecView } from './view.ts';

const ADDRESSES: SpecPath = ['spec', 'services', 'addresses'];

export function* checkApplications(view: SpecView): Iterable<SpecFinding> {
  yield* checkRanges(view);
  yield* checkBgp(view);
  yield* checkGateway(view);
  yield* checkTraefik(view);
  yield* checkDns(view);
  yield* checkRuntimes(view);
}

type Taken = readonly [what: string, range: AddressRange | undefined];

/** MetalLB would answer ARP for these addresses, or kube-proxy would capture their traffic. */
function takenAddresses({ spec, machines, vip, gateway }: SpecView): readonly Taken[] {
  const { podSubnet = DEFAULTS.podSubnet, serviceSubnet = DEFAULTS.serviceSubnet } = spec.networking ?? {};
  const taken = (what: string, text?: string | null): Taken => [`${what} ${text}`, parseRange(text ?? '')];
  return [
    taken('the endpoint', vip),
    ...(spec.previousEndpoints ?? []).map((old) => taken('the previous endpoint', String(old).split(':')[0])),
    taken("this host's address", gateway),
    ...machines.map(({ title, address }) => taken(`${title}'s address`, address)),
    taken('the pod subnet', podSubnet),
    taken('the service subnet', serviceSubnet),
    ...RESERVED.map(([network, meaning]): Taken => [`${network} (${meaning})`, parseCidr(network)]),
  ];
}

/** In the /24 of the machines, and without an address that the file uses. */
function exampleRange(view: SpecView): string {
  const near = parseIPv4(view.machines.find(({ address }) => address)?.address ?? view.vip ?? '');
  if (near === undefined) return 'FIRST-LAST';
  const { first } = cidrOf(near, LOCAL_PREFIX_LENGTH);
  const taken = takenAddresses(view).flatMap(([, range]) => range ?? []);
  const free = [200, 150, 100, 50]
    .map((offset) => [first + offset, first + offset + 49] as const)
    .find(([from, to]) => !taken.some((range) => from <= range.last && range.first <= to));
  return free?.map(formatIPv4).join('-') ?? 'FIRST-LAST';
}

const rangeFix = (view: SpecView): string =>
  `write FIRST-LAST, a network or one address, for example: ${exampleRange(view)}`;

function* checkRanges(view: SpecView): Iterable<SpecFinding> {
  if ('services.addresses' in view.omitted) return;
  const taken = [...takenAddresses(view)];
  for (const [index, text] of (view.spec.services?.addresses ?? []).entries()) {
    if (typeof text !== 'string') continue;
    const path = [...ADDRESSES, index];
    const range = parseRange(text);
    const cidr = parseCidr(text);
    const clash = taken.find(([, other]) => range && other && range.first <= other.last && other.first <= range.last);
    if (range === undefined) {
      yield invalid(
        path,
        `"${text}" is ${hasIPv6(text.split('-')[0] ?? '') ? `IPv6, ${IPV6_UNSUPPORTED}` : 'not a range of IPv4 addresses'}`,
        rangeFix(view),
      );
    } else if (range.first > range.last) {
      yield invalid(path, `range ${text} ends before it begins`, `write: ${text.split('-').reverse().join('-')}`);
    } else if (cidr !== undefined && hasHostBits(cidr)) {
      yield invalid(path, `network ${text} has host bits set`, `write ${formatCidr(cidr)}, or FIRST-LAST`);
    } else if (clash !== undefined) {
      yield invalid(path, `range ${text} overlaps ${clash[0]}`, 'choose addresses that nothing else uses');
    } else {
      yield* checkReachable(view, path, text, range);
      taken.push([`the range ${text}`, range]);
    }
  }
}

function* checkReachable(view: SpecView, path: SpecPath, text: string, range: AddressRange): Iterable<SpecFinding> {
  const network = view.spec.services?.bgp ? undefined : view.machineNetwork;
  // MetalLB is told to skip addresses that end in .0 or .255.
  if (range.last - range.first < 2 && [range.first, range.last].every((one) => [0, 255].includes(one % 256))) {
    yield invalid(
      path,
      `range ${text} has only addresses that end in .0 or .255, which are never assigned`,
      rangeFix(view),
    );
  } else if (network !== undefined && (range.first < network.first || range.last > network.last)) {
    const message = `range ${text} is not inside the machines' network ${formatCidr(network)}, so this host has no route to it`;
    yield warning(path, message, `write, for example: ${nthAddress(network, 200)}-${nthAddress(network, 249)}`);
  } else if (view.spec.cloud?.provider === 'aws') {
    const message = "AWS's networks ignore ARP, and its cloud controller assigns addresses to the same Services";
    yield invalid(path, message, 'remove services.addresses');
  }
}

function* checkGateway(view: SpecView): Iterable<SpecFinding> {
  const { spec } = view;
  if (spec.gateway !== true) return;
  const path = ['spec', 'gateway'];
  if (spec.fips === true) {
    const message = 'the gateway has no FIPS build';
    yield invalid(path, message, 'remove gateway, and install a gateway that meets your requirements');
  } else if ((spec.services?.addresses ?? []).length === 0 && spec.cloud === undefined) {
    const message = "without services.addresses, the gateway is reachable only at its Service's node ports";
    yield warning(
      path,
      message,
      `add free addresses of the machines' network, for example: services: { addresses: [${exampleRange(view)}] }`,
    );
  }
}

/** The Service, the probes and the Gateway depend on these flags. */
const OWN_FLAGS =
  /^(configfile|ping(\..*)?|entrypoints\.(web|websecure|traefik)\.address|providers\.kubernetes(gateway|ingress))$/;
const RISKY_FLAGS: Readonly<Record<string, string>> = {
  'api.insecure': "every pod could read Traefik's configuration without authentication",
  'providers.kubernetesgateway.experimentalchannel':
    'Traefik would wait for experimental definitions, and serve no route',
  'providers.kubernetescrd': "quorate installs neither Traefik's own definitions nor the permissions for them",
};

function* checkTraefik({ spec }: SpecView): Iterable<SpecFinding> {
  for (const [name, value] of Object.entries(spec.traefik?.extraArgs ?? {})) {
    const [path, flag] = [['spec', 'traefik', 'extraArgs', name], name.toLowerCase()];
    const risk = String(value) === 'false' ? undefined : RISKY_FLAGS[flag];
    if (!/^[a-z][\w.[\]-]*$/.test(flag))
      yield invalid(
        path,
        `"${name}" is not the name of a flag`,
        'write it without dashes, for example: accesslog: true',
        { at: 'key' },
      );
    else if (OWN_FLAGS.test(flag)) yield invalid(path, `quorate sets ${flag}`, 'remove it', { at: 'key' });
    else if (spec.gateway !== true)
      yield warning(path, 'without a gateway, the flag has no effect', 'write: gateway: true');
    else if (risk !== undefined) yield warning(path, risk, 'remove it');
  }
}

/** An optional DNS name and a slash, then a name. */
const LABEL_KEY = /^(?:[a-z0-9](?:[a-z0-9.-]{0,251}[a-z0-9])?\/)?[A-Za-z0-9](?:[\w.-]{0,61}[A-Za-z0-9])?$/;

function* checkRuntimes({ spec, machines }: SpecView): Iterable<SpecFinding> {
  for (const [name, runtime] of Object.entries(spec.containerd?.runtimes ?? {})) {
    const path = ['spec', 'containerd', 'runtimes', name];
    const refuse = (message: string, fix: string) => invalid(path, message, fix, { at: 'key' });
    if (!runtime) continue;
    const { binary, type = RUNC_SHIM, options, nodeSelector } = runtime;
    const labels = Object.entries(nodeSelector ?? {});
    const wrong = labels.find(([key, value]) => !LABEL_KEY.test(key) || !LABEL_VALUE.test(value ?? ''));
    if (name === 'runc') {
      yield refuse("runc is quorate's default runtime", 'choose another name');
    } else if (!LABEL_NAME.test(name)) {
      yield refuse(`"${name}" is not a name for a RuntimeClass`, 'use at most 63 lower-case letters, digits and -');
    } else if (binary === undefined && type === RUNC_SHIM && options === undefined) {
      yield refuse(`runtime ${name} has no binary and no type`, 'write, for example: binary: /usr/bin/crun');
    } else if (binary !== undefined && (type !== RUNC_SHIM || options?.BinaryName !== undefined)) {
      yield refuse(`runtime ${name} has binary, and also another type or options.BinaryName`, 'keep one of them');
    } else if (wrong !== undefined) {
      yield invalid(
        [...path, 'nodeSelector', wrong[0]],
        `${wrong.join('=')} is not a label`,
        'write, for example: example.com/gpu: "true"',
      );
    } else if (!machines.some(({ draft }) => labels.every(([key, value]) => draft.labels?.[key] === value))) {
      const message = `no machine has the labels that runtime ${name} selects, so no node gets it`;
      yield warning([...path, 'nodeSelector'], message, 'add them to the labels of its machines in cluster.yaml');
    }
  }
}
