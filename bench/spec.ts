// The clusters of the benchmark: three control planes, some workers, and the settings that `quorate init` writes.
import { supportedKubernetesVersions } from '../src/artifacts/catalog.ts';
import { parseSpec } from '../src/spec/load.ts';
import { SECURITY_DEFAULTS_YAML } from '../src/spec/security-defaults.ts';
import type { ClusterSpec } from '../src/spec/types.ts';
import type { Tool } from './tool.ts';

const NETWORK = '10.90.0';
const minorOf = (version: string) => version.split('.')[1];
export const VERSION: string = supportedKubernetesVersions()[0] ?? '';
export const PREVIOUS_MINOR: string =
  supportedKubernetesVersions().find((version) => minorOf(version) !== minorOf(VERSION)) ?? '';

export interface BenchCluster {
  readonly yaml: string;
  readonly spec: ClusterSpec;
}

export interface BenchClusterOptions {
  readonly version?: string;
  /** Of the endpoint. */
  readonly port?: number;
  readonly machines?: number;
  /** With MetalLB and local volumes, as the demo has. */
  readonly isDemo?: boolean;
  readonly hasGateway?: boolean;
  /** The tool that builds it. kubeadm and an older quorate lack `nodeLocal` and `applicationFailover`. */
  readonly name?: Tool['name'];
  /** With a key, machines are reached over SSH. */
  readonly keyPath?: string;
}

/** Throws SPEC_INVALID. */
export function benchCluster(options: BenchClusterOptions = {}): BenchCluster {
  const {
    version = VERSION,
    port = 6443,
    machines = 5,
    keyPath,
    isDemo,
    hasGateway = false,
    name = 'quorate',
  } = options;
  const addons = `  services: { addresses: [${NETWORK}.200-${NETWORK}.249] }\n  storage: { local: true }\n  gateway: ${hasGateway}\n`;
  const failover = name === 'quorate' ? '  loadBalancer: { nodeLocal: true }\n  applicationFailover: fast\n' : '';
  const lines = Array.from({ length: machines }, (_, i) => {
    const address = `${NETWORK}.${11 + i}`;
    const who = i < 3 ? { name: `cp${i + 1}`, role: 'control-plane' } : { name: `worker${i - 2}`, role: 'worker' };
    const how = keyPath === undefined ? { address, local: {} } : { ssh: { host: address, user: 'root', keyPath } };
    return `    - ${JSON.stringify({ ...who, ...how })}\n`;
  });
  const yaml = `apiVersion: quorate/v1alpha1
kind: Cluster
metadata:
  name: ${keyPath === undefined ? 'quorate-bench' : 'quorate-bench-ssh'}
spec:
  kubernetesVersion: ${version}
  controlPlaneEndpoint: ${NETWORK}.10:${port}
${failover}${isDemo ? addons : ''}${SECURITY_DEFAULTS_YAML}  machines:
${lines.join('')}`;
  return { yaml, spec: parseSpec(yaml, 'cluster.yaml').spec };
}
