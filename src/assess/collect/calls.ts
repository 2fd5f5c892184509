// Finds what a pod's settings and images name. Only names that the cluster has are recorded.
import type { V1Container, V1Pod, V1PodSpec } from '../../cluster/kube/api-types.ts';
import { itemsOf, type RecordedPod, type Recording } from '../recording.ts';
import { resolverOf } from './hosts.ts';

/** Settings that may be secret, or that name what an application runs without. */
const IGNORED =
  /pass|token|secret|key$|proxy|cors|redirect|callback|advertise|origin|allow|otel|otlp|jaeger|zipkin|trac(e|ing)|statsd|sentry|collector|metric|telemetry/i;
/** In these settings, a bare word is a host. */
const NAMES_HOST =
  /(hosts?(name)?|addr(ess)?(es)?|servers?|endpoints?|service|ur[li]s?|dsn|brokers?|upstream|backend)$/i;
const ADDRESS = /^((?:[a-z][\w+.-]*:)+\/\/+)?([a-z\d][a-z\d.-]*)(:\d+)?(?:[/?#]|$)/;
const LONGEST_VALUE = 4_000;

type StartNeeds = NonNullable<RecordedPod['startNeeds']>;

/** Candidates may be secret, so they are never part of a recorded object. */
const candidates = new WeakMap<object, { settings: string[][]; start: StartNeeds }>();

function hostsIn(name: string, value: string): string[] {
  const isHost = NAMES_HOST.test(name);
  if (value.length > LONGEST_VALUE || !(isHost || /:\/\/|:\d|\.svc|=/.test(value)) || IGNORED.test(name)) return [];
  const withoutUsers = value.toLowerCase().replace(/\/\/\S*@/g, '//');
  return withoutUsers.split(/[\s,;"'()[\]]+/).flatMap((word) => {
    const [, key = '', rest = ''] = /^(?:([\w.-]+)=)*(?:[^/]*@)?(.*)$/s.exec(word) ?? [];
    const [, scheme, host, port = ''] = (!IGNORED.test(key) && ADDRESS.exec(rest)) || [];
    // A flag such as --publish-service names an object, and no host.
    const isNamed = key === '' ? isHost : NAMES_HOST.test(key) && !/service$/.test(key);
    return host !== undefined && (scheme || port || isNamed || host.includes('.svc')) ? host + port : [];
  });
}

function hostsOf({ env = [], command = [], args = [] }: V1Container): string[][] {
  const argv = [...command, ...args];
  const flagBefore = (index: number) => /^-[\w.-]+$/.exec(argv[index - 1] ?? '')?.[0] ?? '';
  return [
    ...env.map(({ name, value }) => (value ? hostsIn(name, String(value)) : [])),
    ...argv.map((word, index) => hostsIn(String(word).startsWith('-') ? '' : flagBefore(index), String(word))),
  ].filter(({ length }) => length > 0);
}

function registryOf({ image = '', imagePullPolicy }: V1Container): StartNeeds {
  const host = /^([^/]*[.:][^/]*)\//.exec(image)?.[1];
  const by = imagePullPolicy ?? (/:(?!latest$)[^/]*$/.test(image) ? 'IfNotPresent' : 'Always');
  return host && (by === 'Always' || by === 'IfNotPresent') ? [{ host, by }] : [];
}

export function noteCandidates(recorded: object, { spec }: V1Pod): void {
  const all = [...(spec?.initContainers ?? []), ...(spec?.containers ?? [])];
  const awaited = spec?.initContainers?.flatMap((one) => (one.restartPolicy ? [] : hostsOf(one).flat())) ?? [];
  const start = [...all.flatMap(registryOf), ...awaited.map((host) => ({ host, by: 'init' as const }))];
  candidates.set(recorded, { settings: all.flatMap(hostsOf), start });
}

export function unreadSettings({ containers, volumes = [] }: V1PodSpec): RecordedPod['unread'] {
  if (containers.some(({ envFrom }) => envFrom?.length)) return 'envFrom';
  const hidden = containers.flatMap(({ env = [] }) => env.filter(({ valueFrom }) => valueFrom && !valueFrom.fieldRef));
  if (hidden.some(({ name }) => (NAMES_HOST.test(name) || /conn/i.test(name)) && !IGNORED.test(name)))
    return 'valueFrom';
  const files = volumes.filter(({ configMap, secret }) => configMap || secret);
  return files.some(({ name }) => !/token|cert|tls|ssl|\bca\b/.test(name)) ? 'volume' : undefined;
}

/** Completes the pods, once all objects have been read. */
export function linkCalls(objects: Recording['objects']): void {
  const resolve = resolverOf({ objects });
  for (const pod of itemsOf({ objects }, 'pods')) {
    const { settings = [], start = [] } = candidates.get(pod) ?? {};
    const lists = settings.map((hosts) => hosts.map((host) => resolve(host, pod.namespace)));
    const alone = lists.filter(({ length }) => length === 1).flat();
    const calls = lists.flat().flatMap((one) => one?.services ?? []);
    const found = {
      calls,
      callsAny: calls.filter((key) => !alone.some((one) => one?.services?.includes(key))),
      callsPods: alone.flatMap((one) => one?.pod ?? []),
      callsNodes: pod.apiHost ? [] : alone.flatMap((one) => one?.node ?? []),
      startNeeds: start.filter(({ host }) => resolve(host, pod.namespace)),
    };
    for (const [field, all] of Object.entries(found))
      if (all.length > 0) Object.assign(pod, { [field]: [...new Set<unknown>(all)].sort() });
  }
}
