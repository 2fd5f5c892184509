import { MAX_CLUSTER_NAME } from '../defaults.ts';
import { parseIPv4 } from '../network/cidr.ts';
import { invalid, type SpecFinding, type SpecPath } from '../problem.ts';
import { isCertSAN, isSubdomain } from '../syntax.ts';
import { ENDPOINT_FIELD, type SpecView } from './view.ts';

const CLUSTER_NAME: SpecPath = ['metadata', 'name'];

export function* checkNames(view: SpecView): Iterable<SpecFinding> {
  const name = view.clusterName;
  if (name !== undefined && name.length > MAX_CLUSTER_NAME) {
    yield invalid(
      CLUSTER_NAME,
      `metadata.name "${name}" has ${name.length} characters; at most ${MAX_CLUSTER_NAME} are allowed, because other names contain it`,
      `write, for example: name: ${name.slice(0, MAX_CLUSTER_NAME).replace(/-+$/, '')}`,
    );
  }
  yield* checkMachineNames(view);
}

function* checkMachineNames({ machines }: SpecView): Iterable<SpecFinding> {
  const first = new Map<string, number>();
  for (const { draft, path } of machines) {
    const name = draft.name;
    if (typeof name !== 'string') continue;
    const place = [...path, 'name'];
    const earlier = first.get(name);
    if (earlier !== undefined) {
      const names = new Set(machines.map((machine) => machine.draft.name));
      const message = `machine name "${name}" is taken by spec.machines[${earlier}]`;
      yield invalid(place, message, `write another name, for example: name: ${freeName(name, names)}`);
    } else first.set(name, Number(path.at(-1)));
    if (name === 'localhost') {
      yield invalid(
        place,
        'machine name "localhost" is reserved for the loopback address',
        'write another name, for example: name: cp1',
      );
    }
  }
}

function freeName(name: string, taken: ReadonlySet<unknown>): string {
  const stem = name.replace(/[0-9]+$/, '').slice(0, 58);
  let number = 2;
  while (taken.has(`${stem}${number}`)) number += 1;
  return `${stem}${number}`;
}

/** api.example.com for https://API.example.com.:6443/ */
const bareHost = (text: string): string => text.toLowerCase().replace(/^https?:\/\/|^\.|\.?(?::\d+)?\/?$/g, '');

export function* checkDnsNames({ spec, endpoint }: SpecView): Iterable<SpecFinding> {
  for (const [index, name] of (spec.certSANs ?? []).entries()) {
    if (typeof name !== 'string' || isCertSAN(name)) continue;
    yield invalid(
      ['spec', 'certSANs', index],
      `"${name}" in spec.certSANs is neither a DNS name in lower case nor an IP address`,
      isCertSAN(bareHost(name))
        ? `write: ${bareHost(name)}`
        : 'write a DNS name or an IP address, without scheme and port',
    );
  }
  const domain = spec.networking?.dnsDomain;
  if (typeof domain === 'string' && !isSubdomain(domain)) {
    const message = `spec.networking.dnsDomain "${domain}" is not a DNS name in lower case`;
    const meant = isSubdomain(bareHost(domain))
      ? `: dnsDomain: ${bareHost(domain)}`
      : ' words of lower-case letters, digits and -, with dots between them';
    yield invalid(['spec', 'networking', 'dnsDomain'], message, `write${meant}`);
  }
  if (endpoint === undefined || parseIPv4(endpoint.host) !== undefined) return;
  if (!isHostName(endpoint.host)) {
    const message = `spec.controlPlaneEndpoint "${endpoint.host}" is neither an IPv4 address nor a DNS name in lower case`;
    const meant = bareHost(endpoint.host);
    const fix = isHostName(meant)
      ? `write: controlPlaneEndpoint: ${spec.controlPlaneEndpoint?.replace(endpoint.host, meant)}`
      : 'write an IPv4 address or a DNS name, with :PORT unless the port is 6443';
    yield invalid(ENDPOINT_FIELD, message, fix);
  }
}

/** False for a wrong address such as 10.87.0.300. */
export function isHostName(text: string): boolean {
  return isSubdomain(text) && !/^[0-9.]+$/.test(text);
}
