// What a host name or an address stands for in the cluster. One rule for settings, volumes and images.
import { itemsOf, type Recording } from '../recording.ts';

/** Services and pods as `namespace/name`. */
type Target = { services?: string[]; pod?: string; node?: string };

/** The resolver takes `host` or `host:port`, and the namespace of the pod that names it. */
export function resolverOf(from: Pick<Recording, 'objects'>): (address: string, home: string) => Target | undefined {
  const known = new Map<string | undefined, Target>();
  const aliases = new Map<string, string | undefined>();
  for (const { namespace, name, clusterIP, external = [], ports = [], externalName } of itemsOf(from, 'services')) {
    const key = `${namespace}/${name}`;
    // Services can share an external address, and then differ in their ports.
    const sockets = ports.flatMap(({ port, nodePort }) => [`:${nodePort}`, ...external.map((one) => `${one} ${port}`)]);
    for (const id of [key, clusterIP, ...external, ...sockets]) known.set(id, { services: [key] });
    aliases.set(key, externalName);
  }
  for (const { hosts = [], backends, backendsByHost } of [...itemsOf(from, 'ingresses'), ...itemsOf(from, 'routes')])
    for (const host of hosts) known.set(host, { services: backendsByHost?.[host] ?? backends });
  // A pod's address ends with the pod.
  for (const { address, node } of itemsOf(from, 'pods')) known.set(address, { node });
  for (const { name, addresses } of itemsOf(from, 'nodes')) for (const id of addresses) known.set(id, { node: name });
  const pods = new Set(itemsOf(from, 'pods').map(({ namespace, name }) => `${namespace}/${name}`));
  return function resolve(address, home, isAlias = false): Target | undefined {
    const [, host = address, port = ''] = /^([^:]+):(\d+)$/.exec(address) ?? [];
    const [first, second, third, more] = host.replace(/\.svc(\..*)?$/, '').split('.');
    const [service, pod] = [`${second ?? home}/${first}`, `${third ?? home}/${first}`];
    if (!third && known.has(service)) {
      const alias = !isAlias && aliases.get(service);
      return (alias && resolve(alias, home, true)) || known.get(service);
    }
    const set = !more && (pods.has(pod) || /-\d+$/.test(pod)) && known.get(`${third ?? home}/${second}`);
    if (set) return pods.has(pod) ? { ...set, pod } : set;
    const { node } = known.get(host) ?? {};
    const byPort =
      known.get(`${host} ${port}`) ?? ((node || /^(localhost$|127\.)/.test(host)) && known.get(`:${port}`));
    return byPort ? { ...byPort, node } : known.get(host);
  };
}
