// The clusters of the benchmark. Each is what `quorate init` writes, and names only what differs.
import { supportedKubernetesVersions } from '../src/artifacts/catalog.ts';
import { withTestedRelease } from '../src/artifacts/releases/upstream-ranges.ts';
import { parseSpec } from '../src/spec/load.ts';
import type { ClusterSpec } from '../src/spec/types.ts';
import { type Differences, fromInit } from '../test/support/clusters.ts';
import type { Tool } from './tool.ts';

const NETWORK = '10.90.0';
const CONTROL_PLANES = 3;
const minorOf = (version: string) => version.split('.')[1];
export const VERSION: string = supportedKubernetesVersions()[0] ?? '';
export const PREVIOUS_MINOR: string =
  supportedKubernetesVersions().find((version) => minorOf(version) !== minorOf(VERSION)) ?? '';

/** As `init` writes it for hosts over SSH. */
const NO_ADDONS = { services: { addresses: [] }, storage: { local: false } };
/** kubeadm's machines get quorate's runtime and pod network, but not what these fields add to them. */
const FOR_KUBEADM = { applicationFailover: 'default', loadBalancer: { nodeLocal: false } };

export interface BenchCluster {
  readonly yaml: string;
  readonly spec: ClusterSpec;
}

export interface BenchClusterOptions {
  /** Default: the release that `init` chooses for the pod network. */
  readonly version?: string;
  /** Of the endpoint. */
  readonly port?: number;
  readonly machines?: number;
  /** With MetalLB and local volumes, as the demo has. */
  readonly isDemo?: boolean;
  readonly hasGateway?: boolean;
  /** The tool that builds it. */
  readonly name?: Tool['name'];
  readonly cni?: Tool['cni'];
  /** With a key, machines are reached over SSH. */
  readonly keyPath?: string;
  /** One control plane with this much memory, and no worker. */
  readonly alone?: { readonly memory: string };
  /** Further fields of `spec`. */
  readonly more?: Differences;
}

/** Throws SPEC_INVALID, USAGE. */
export function benchCluster(options: BenchClusterOptions = {}): BenchCluster {
  const render = (version: string) => clusterYaml(options, version);
  const yaml = options.version === undefined ? withTestedRelease(render) : render(options.version);
  return { yaml, spec: parseSpec(yaml, 'cluster.yaml').spec };
}

function clusterYaml(options: BenchClusterOptions, version: string): string {
  const { port, machines = 5, keyPath, isDemo, hasGateway, name, alone, more = {} } = options;
  const text = fromInit(
    {
      name: keyPath === undefined ? 'quorate-bench' : 'quorate-bench-ssh',
      driver: keyPath === undefined ? 'local' : 'ssh',
      subnet: `${NETWORK}.0/24`,
      kubernetesVersion: version,
      cni: options.cni ?? 'flannel',
      controlPlanes: alone ? 1 : CONTROL_PLANES,
      workers: alone ? 0 : machines - CONTROL_PLANES,
    },
    {
      ...(port && { controlPlaneEndpoint: `${NETWORK}.10:${port}` }),
      ...(!isDemo && NO_ADDONS),
      ...(hasGateway && { gateway: true }),
      ...((name === 'stock' || name === 'tuned') && FOR_KUBEADM),
      ...(alone && { machines: () => ({ local: alone }) }),
    },
    more,
  );
  return text.replaceAll('ssh: { host:', `ssh: { user: root, keyPath: ${JSON.stringify(keyPath)}, host:`);
}
