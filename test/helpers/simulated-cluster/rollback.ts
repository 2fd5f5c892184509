// The scripts of both backends that save a host's state before a change, and roll it back.
import { pathsOf } from '../../../src/node/catalogue.ts';
import { etcdService } from '../../../src/node/control-plane/etcd-service.ts';
import { BINARIES_STAMP } from '../../../src/node/facts/facts.ts';
import { MANIFESTS_DIR } from '../../../src/node/paths.ts';
import { type Host, manifestPath } from './host.ts';

export function saveState(host: Host, directory: string): void {
  for (const path of host.find(MANIFESTS_DIR, '/usr/local/bin', BINARIES_STAMP, ...pathsOf(etcdService)))
    host.write(`${directory}/copy${path}`, host.read(path) ?? '', host.files.get(path)?.mode);
}

export function restoreState(host: Host, directory: string): void {
  const copy = `${directory}/copy`;
  const isChanged = (pod: string) => host.read(copy + manifestPath(pod)) !== host.read(manifestPath(pod));
  if (isChanged('etcd') || isChanged('kube-apiserver')) host.kill('kube-apiserver');
  if (isChanged('etcd')) host.kill('etcd');
  for (const path of host.find(copy))
    host.write(path.slice(copy.length), host.read(path) ?? '', host.files.get(path)?.mode);
  host.systemctl('restart', host.spec.role === 'etcd' ? 'etcd' : 'kubelet');
}
