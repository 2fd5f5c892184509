// Finds the Services that a pod's environment and arguments name. Only the names of existing Services are recorded.
import type { V1Container, V1Pod } from '../../cluster/kube/api-types.ts';
import type { RecordedPod, Recording } from '../recording.ts';

/** Settings that may be secret, or that name what an application runs without. */
const IGNORED =
  /pass|token|secret|key$|proxy|cors|origin|allow|otel|otlp|jaeger|zipkin|trac(e|ing)|statsd|sentry|collector|metric|telemetry/i;
/** In these settings, a bare word is a host. */
const NAMES_HOST = /(hosts?(name)?|addr(ess)?(es)?|servers?|endpoints?|service|ur[li]s?|brokers?|upstream|backend)$/i;
const ADDRESS = /^((?:[a-z][\w+.-]*:)+\/\/+)?([a-z\d][a-z\d.-]*)(:\d+)?(?:[/?#]|$)/;
const LONGEST_VALUE = 4_000;

/** Candidates may be secret, so they are never part of a recorded object. */
const candidates = new WeakMap<object, readonly string[]>();

function hostsIn(name: string, value: string): string[] {
  const isHost = NAMES_HOST.test(name);
  if (value.length > LONGEST_VALUE || !(isHost || /:\/\/|:\d|\.svc|host=/i.test(value)) || IGNORED.test(name))
    return [];
  const withoutUsers = value.toLowerCase().replace(/\/\/\S*@/g, '//');
  return withoutUsers.split(/[\s,;"'()[\]]+/).flatMap((word) => {
    const [, key = '', rest = ''] = /^(?:([\w.-]+)=)*(?:[^/]*@)?(.*)$/s.exec(word) ?? [];
    const [, scheme, host, port] = (!IGNORED.test(key) && ADDRESS.exec(rest)) || [];
    const isNamed = key === '' ? isHost : NAMES_HOST.test(key);
    return host !== undefined && (scheme || port || isNamed || host.includes('.svc')) ? host : [];
  });
}

function hostsOf({ env = [], command = [], args = [] }: V1Container): string[] {
  const argv = [...command, ...args];
  const flagBefore = (index: number) => /^-[\w.-]+$/.exec(argv[index - 1] ?? '')?.[0] ?? '';
  return [
    ...env.flatMap(({ name, value }) => (value ? hostsIn(name, String(value)) : [])),
    ...argv.flatMap((word, index) => hostsIn(String(word).startsWith('-') ? '' : flagBefore(index), String(word))),
  ];
}

export function noteCandidates(recorded: object, { spec }: V1Pod): void {
  const hosts = [...(spec?.initContainers ?? []), ...(spec?.containers ?? [])].flatMap(hostsOf);
  if (hosts.length > 0) candidates.set(recorded, [...new Set(hosts)]);
}

/** The keys that a host name can stand for in a namespace: `db`, `db.shop.svc`, or a member as in `db-0.db`. */
export function serviceKeys(host: string, namespace: string): string[] {
  const [first, second, third, more] = host.replace(/\.svc(\..*)?$/, '').split('.');
  if (second === undefined) return [`${namespace}/${first}`];
  const isMember = /-\d+$/.test(first ?? '');
  if (third === undefined) return [`${second}/${first}`, ...(isMember ? [`${namespace}/${second}`] : [])];
  return more === undefined && isMember ? [`${third}/${second}`] : [];
}

/** Sets `calls`, once both pods and Services have been read. */
export function linkCalls({ pods, services }: Recording['objects']): void {
  if (!pods?.seen || !services?.seen) return;
  const known = new Map<string, string>();
  for (const { namespace, name, clusterIP } of services.items)
    for (const key of [`${namespace}/${name}`, clusterIP ?? []].flat()) known.set(key, `${namespace}/${name}`);
  const callsOf = (pod: RecordedPod) =>
    (candidates.get(pod) ?? []).flatMap((host) =>
      [host, ...serviceKeys(host, pod.namespace)].flatMap((key) => known.get(key) ?? []),
    );
  for (const pod of pods.items) {
    const calls = [...new Set(callsOf(pod))];
    if (calls.length > 0) pod.calls = calls.sort();
  }
}
