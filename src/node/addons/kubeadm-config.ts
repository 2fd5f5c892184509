import { etcdImage } from '../../artifacts/catalog.ts';
import { certificatePath, keyPath } from '../../pki/names.ts';
import { podSubnets, serviceSubnets } from '../../spec/network/dual-stack.ts';
import { type ClusterSpec, etcdMachines } from '../../spec/types.ts';
import { clientURL, etcdExtraFlags } from '../control-plane/etcd.ts';
import { apiServerExtraFlags, apiServerExtraMounts } from '../control-plane/kube-apiserver.ts';
import {
  controllerManagerExtraFlags,
  schedulerExtraFlags,
  schedulerExtraMounts,
} from '../control-plane/leader-elected.ts';
import { type Flags, type HostMount, hostMounts } from '../control-plane/static-pod.ts';
import { ETCD_DATA_DIR } from '../paths.ts';

/** ConfigMap kube-system/kubeadm-config, which `kubeadm certs` and `kubeadm config` read. */
export function kubeadmClusterConfiguration(spec: ClusterSpec): object {
  return {
    apiVersion: 'kubeadm.k8s.io/v1beta4',
    kind: 'ClusterConfiguration',
    kubernetesVersion: spec.kubernetesVersion,
    clusterName: spec.name,
    controlPlaneEndpoint: spec.endpoint.authority,
    certificatesDir: '/etc/kubernetes/pki',
    encryptionAlgorithm: 'ECDSA-P256',
    imageRepository: 'registry.k8s.io',
    networking: {
      dnsDomain: spec.networking.dnsDomain,
      podSubnet: podSubnets(spec.networking),
      serviceSubnet: serviceSubnets(spec.networking),
    },
    apiServer: {
      certSANs: spec.certSANs,
      extraArgs: extraArgs(apiServerExtraFlags(spec)),
      ...extraVolumes(apiServerExtraMounts(spec)),
    },
    controllerManager: {
      extraArgs: extraArgs(controllerManagerExtraFlags(spec)),
      ...extraVolumes(hostMounts(spec.controllerManager?.extraVolumes)),
    },
    scheduler: { extraArgs: extraArgs(schedulerExtraFlags(spec)), ...extraVolumes(schedulerExtraMounts(spec)) },
    etcd: etcdConfiguration(spec),
    dns: {},
    proxy: {},
  };
}

function etcdConfiguration(spec: ClusterSpec): object {
  if (spec.etcd.topology === 'external') {
    return {
      external: {
        endpoints: etcdMachines(spec).map(clientURL),
        caFile: certificatePath('etcd/ca'),
        certFile: certificatePath('apiserver-etcd-client'),
        keyFile: keyPath('apiserver-etcd-client'),
      },
    };
  }
  // Without the tag kubeadm would use its own default, and an older etcd cannot read newer data.
  return { local: { dataDir: ETCD_DATA_DIR, imageTag: etcdTag(spec), extraArgs: extraArgs(etcdExtraFlags(spec)) } };
}

function etcdTag(spec: ClusterSpec): string {
  const reference = etcdImage(spec);
  return reference.slice(reference.lastIndexOf(':') + 1);
}

function extraArgs(flags: Flags): readonly { readonly name: string; readonly value: string }[] {
  return Object.entries(flags)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .flatMap(([name, value]) => [value].flat().map((text) => ({ name, value: text })));
}

function extraVolumes(mounts: readonly HostMount[]): object {
  if (mounts.length === 0) return {};
  return {
    extraVolumes: mounts.map(({ name, path, mountPath = path, type, readOnly }) => ({
      name,
      hostPath: path,
      mountPath,
      ...(type === undefined ? {} : { pathType: type }),
      ...(readOnly ? { readOnly } : {}),
    })),
  };
}
