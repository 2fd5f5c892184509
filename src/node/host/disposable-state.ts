// The only files that the repair of a node deletes, by what writes them again. Whatever else it finds, it sets aside.
// The patterns are extended regular expressions, relative to the kubelet's directory or to /var/lib/cni.

const NAME = '[^/]+';
const POD = `pods/${NAME}`;
const FROM_API = `${POD}/volumes/kubernetes[.]io~(configmap|secret|projected|downward-api)/${NAME}`;

const FILES = [
  // The kubelet, when it starts a pod. The containers of the termination messages are gone.
  `${POD}/(etc-hosts|userns)`,
  `${POD}/containers/${NAME}/[0-9a-f]{8}`,
  `${POD}/plugins/kubernetes[.]io~${NAME}/${NAME}/ready`,
  `${POD}/volumes/kubernetes[.]io~csi/${NAME}/vol_data[.]json`,
  // The kubelet, from objects in the API (pkg/volume/util/atomic_writer.go).
  `${FROM_API}/[.][.][0-9]{4}_[0-9_.]+/.+`,
  // The kubelet, as it admits pods and pulls images.
  '(cpu|memory|dra|pod_status)_manager_state',
  '(actuated_pods|allocated_pods|graceful_node_shutdown)_state',
  'device-plugins/kubelet_internal_checkpoint',
  `image_manager/(pulling|pulled)/sha256-${NAME}`,
  // The plugin host-local and containerd, for each new sandbox.
  `networks/${NAME}/([0-9a-f.:]+|last_reserved_ip[.][0-9]+|lock)`,
  `results/${NAME}-[0-9a-f]{64}-${NAME}`,
];
/** The kubelet mounts a subPath on them. */
const EMPTY_FILES = [`${POD}/volume-subpaths/${NAME}/${NAME}/[0-9]+`];
const LINKS = [`${FROM_API}/${NAME}`, `${POD}/volumeDevices/${NAME}/${NAME}`];
/** Their servers listen again when they start. */
const SOCKETS = ['(pods-api|plugins_registry|device-plugins|pod-resources)/.+'];

const anyOf = (patterns: readonly string[]) => `[.]/(${patterns.join('|')})`;

/** For change/power/reboot/repair-node.sh. */
export const DISPOSABLE_STATE: Readonly<Record<string, string>> = {
  DISPOSABLE_FILES: anyOf(FILES),
  DISPOSABLE_EMPTY_FILES: anyOf(EMPTY_FILES),
  DISPOSABLE_LINKS: anyOf(LINKS),
  DISPOSABLE_SOCKETS: anyOf(SOCKETS),
  // What containerd's own plugins keep for images and containers, by the start of their names.
  CONTAINERD_PLUGINS: 'content metadata snapshotter runtime grpc cri sandbox mount-manager mount-handler differ',
};
