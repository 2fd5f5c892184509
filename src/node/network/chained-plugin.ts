// How a CNI plugin joins the pod network, whose own configuration stays as it is.

export const CNI_DIR = '/etc/cni/net.d';

/** Cilium calls its network `portmap` while it chains that plugin, which it does beside kube-proxy. */
export const NETWORK_NAMES = { flannel: 'flannel', ciliumAlone: 'cilium', ciliumWithKubeProxy: 'portmap' } as const;

/** libcni appends the plugins in a directory to the network of that name. */
export function chainedPluginPath(network: string, name: string): string {
  return `${CNI_DIR}/${network}/${name}.conf`;
}

/** containerd watches only the top directory. Writing or deleting this file makes it read all of them again. */
export function reloadPath(name: string): string {
  return `${CNI_DIR}/.${name}`;
}

export function reloadUnit(what: string, path: string): string {
  return `[Unit]
Description=quorate: make containerd load the ${what}

[Service]
Type=oneshot
RemainAfterExit=yes
UMask=0077
ExecStart=/bin/sh -c 'echo > ${path}'

[Install]
WantedBy=multi-user.target
`;
}
