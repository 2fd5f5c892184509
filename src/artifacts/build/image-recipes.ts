// Contents of the images that quorate packs itself, with the paths, entry point and user of upstream's images. Each
// cached image records its recipe's hash, so any change here repacks the image.
import { ADDON_IMAGES } from '../addons/index.ts';
import { oneBinary } from '../recipes/recipe-parts.ts';
import type { ImageRecipe } from '../recipes/recipe-types.ts';
import { toolNamed } from './host-tools.ts';

const LOCAL_BIN = '/usr/local/bin';

/**
 * Names of protocols (IANA). Without them `nft --json` prints `6` for tcp; kube-proxy then does not recognise its own
 * rules after a restart and removes those of every Service.
 */
const PROTOCOLS = ['ip 0 IP', 'icmp 1 ICMP', 'tcp 6 TCP', 'udp 17 UDP', 'ipv6-icmp 58 IPv6-ICMP', 'sctp 132 SCTP', '']
  .map((line) => line.replaceAll(' ', '\t'))
  .join('\n');

const RECIPES: readonly ImageRecipe[] = [
  oneBinary('kube-apiserver', `${LOCAL_BIN}/kube-apiserver`),
  oneBinary('kube-controller-manager', `${LOCAL_BIN}/kube-controller-manager`),
  oneBinary('kube-scheduler', `${LOCAL_BIN}/kube-scheduler`),
  // In nftables mode kube-proxy runs `nft`, which upstream's base image has (build-image/distroless-iptables).
  oneBinary('kube-proxy', `${LOCAL_BIN}/kube-proxy`, { hostTools: ['nft'], texts: { '/etc/protocols': PROTOCOLS } }),
  {
    name: 'etcd',
    files: ['etcd', 'etcdctl', 'etcdutl'].map((binary) => ({ binary, path: `${LOCAL_BIN}/${binary}` })),
    entrypoint: [`${LOCAL_BIN}/etcd`],
  },
  // Upstream runs it as nonroot with a file capability for port 53. These layers have no file capabilities, so it is
  // root with the capabilities of its pod (kubeadm's manifest: only NET_BIND_SERVICE).
  oneBinary('coredns', '/coredns'),
  oneBinary('pause', '/pause', { user: '65535:65535' }),
  ...Object.values(ADDON_IMAGES).map(({ recipe }) => recipe),
  oneBinary('agnhost', '/agnhost', { cmd: ['pause'], directories: ['/uploads'] }),
];

/** An image for another platform takes this host's programs from their Debian packages instead. */
export function imageRecipe(name: string, isNative = true): ImageRecipe | undefined {
  const recipe = RECIPES.find((one) => one.name === name);
  if (isNative || recipe?.hostTools === undefined) return recipe;
  const packages = [...(recipe.packages ?? []), ...recipe.hostTools.map((tool) => toolNamed(tool).debianPackage)];
  return { ...recipe, hostTools: undefined, packages };
}
