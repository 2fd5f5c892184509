// Reads kubeadm's ClusterConfiguration from an observation.
import { parse } from 'yaml';
import { memoizeByText } from '../../core/per-object.ts';

/** The fields that plans compare. */
interface Configured {
  readonly clusterName?: string;
  readonly kubernetesVersion?: string;
  readonly controlPlaneEndpoint?: string;
  readonly networking?: { readonly podSubnet?: string; readonly serviceSubnet?: string; readonly dnsDomain?: string };
  readonly etcd?: { readonly local?: { readonly imageTag?: string }; readonly external?: object };
}

/** Each observation brings the same text, and YAML is slow to parse. */
const parseOnce = memoizeByText((text): Configured => parse(text) ?? {});

export function parseClusterConfiguration(text = ''): Configured {
  return parseOnce(text);
}
