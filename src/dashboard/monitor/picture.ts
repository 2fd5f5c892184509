// The read model of the dashboard and `status --watch`. Plain data, sent to browsers as JSON.

import type { AssessmentSummary } from '../../assess/summary.ts';
import type { UncopiedKey } from '../../backup-archive/keys.ts';
import type { RunSummary } from '../../change/records/run-report.ts';
import type { PublishedSituation } from '../../cluster/findings/views.ts';
import type { JudgedStatus } from '../../diagnosis/cluster-status.ts';
import type { Headroom } from '../../diagnosis/reports/types.ts';

/** The cluster as last seen. Times are milliseconds since the epoch. */
export interface ClusterState {
  readonly takenAtMs: number;
  /** When `status.quorum.survives` last changed; absent if it has not changed since the watcher started. */
  readonly survivesSinceMs?: number;
  /** The age of the last full inspection, which reads certificates, backups and limits. */
  readonly inspectedAgoMs?: number;
  /** Why that inspection could not be renewed. The verdict is then not current. */
  readonly outdated?: string;
  /** Why the cluster file cannot be read now. The picture has its earlier settings. */
  readonly settingsProblem?: string;
  readonly status: Omit<JudgedStatus, 'situations' | 'headroom'>;
  readonly unlisted?: readonly UnlistedNode[];
  /** The backup key, while this host has the only copy. */
  readonly backupKey?: UncopiedKey;
  /** What single failures do to workloads. */
  readonly assessment?: AssessmentSummary;
  /** As of the last full inspection. */
  readonly headroom?: Headroom;
  /** Load balancers; empty with an external one. */
  readonly balancers: readonly string[];
  /** Problems and their fixes, the most severe first. */
  readonly situations: readonly PublishedSituation[];
  /** Absent without monitoring, or when Prometheus does not answer. */
  readonly alerts?: readonly Alert[];
}

/** A node that the cluster has, and cluster.yaml lacks: it is about to leave, or somebody else has joined it. */
export interface UnlistedNode {
  readonly name: string;
  readonly zone?: string;
  readonly ready: boolean;
  readonly schedulable: boolean;
}

/** An alert of Prometheus. Its texts come from the cluster: they are shown as text, never as HTML. */
export interface Alert {
  readonly name: string;
  readonly severity: string;
  readonly state: 'pending' | 'firing';
  readonly summary: string;
  readonly activeAtMs: number;
  /** https only; anything else is left out. */
  readonly runbookUrl?: string;
}

/** The charted series. Each has one value per machine, or one for the whole cluster. */
export type SeriesId =
  /** A member's mean WAL fsync time since the previous sample, ms (etcd_disk_wal_fsync_duration_seconds). */
  | 'etcd-fsync'
  /** Leader changes that a member has seen since it started (etcd_server_leader_changes_seen_total). */
  | 'etcd-leader-changes'
  /** Bytes of a member's database file. */
  | 'etcd-db-size'
  /** A linearizable read through the endpoint as this host sees it, ms; null: no answer. */
  | 'api-latency';

/** One point: when, and values by machine (or by `endpoint`). null: no response. */
export interface Point {
  readonly t: number;
  readonly series: SeriesId;
  readonly values: Readonly<Record<string, number | null>>;
}

/** A live step of a drill or another run, with the same text as on the terminal. */
export interface Activity {
  readonly t: number;
  readonly run: string;
  readonly text: string;
  readonly level: 'info' | 'warning' | 'error';
  /** A fault begins or ends here: curves have a mark at this time. */
  readonly fault?: 'injected' | 'healed';
}

/** An event on the stream: the whole picture after any change, new points, or new activity. */
export type Update =
  | { readonly type: 'picture'; readonly data: ClusterState }
  | { readonly type: 'points'; readonly data: readonly Point[] }
  | { readonly type: 'activity'; readonly data: Activity }
  | { readonly type: 'runs'; readonly data: readonly RunSummary[] };
