// What a comparison with kubeadm reads and finds.
import type { Json, KubeadmConfig } from './config.ts';
import type { Change, Objects } from './differences.ts';
import type { NodeState } from './render.ts';

export interface KubeadmDifference {
  /** Empty for a setting of the whole cluster. */
  readonly machines: readonly string[];
  readonly component: string;
  readonly what: string;
  /** Absent if that side lacks it. Secrets are hidden. */
  readonly running?: string;
  readonly kubeadm?: string;
}

export interface Obstacle {
  readonly text: string;
  readonly hint: string;
  /** The file that is missing or in the way. */
  readonly path?: string;
  /** The check of `quorate doctor` that it fails. */
  readonly check?: string;
}

export interface Comparison {
  readonly differences: readonly KubeadmDifference[];
  /** What keeps kubeadm from joining and upgrading machines, and cannot be imported. */
  readonly obstacles: readonly Obstacle[];
  readonly notes: readonly string[];
}

/** What a comparison reads from the cluster. */
export interface Survey {
  readonly config: KubeadmConfig;
  readonly nodes: readonly NodeState[];
  /** Absent if kubeadm has not installed it. */
  readonly coreDns?: Json;
  readonly hasProxy: boolean;
  /** An upgrade is in progress, so versions differ. */
  readonly isChanging: boolean;
  readonly obstacles: readonly Obstacle[];
  /** Nodes that were not read. */
  readonly unread: readonly string[];
}

export interface NodeChanges {
  readonly node: NodeState;
  readonly changes: readonly Change[];
  readonly rendered: Objects;
  readonly corefile?: string;
}
