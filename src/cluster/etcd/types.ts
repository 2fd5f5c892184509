/**
 * A member from the list of the cluster. Ids are lower-case hexadecimal without leading zeros. The name is empty
 * until the member has started for the first time.
 */
export interface ObservedMember {
  readonly id: string;
  /** In an adopted cluster, placeMembers makes it the machine's name. */
  readonly name: string;
  /** Its name in etcd, if that differs from `name`. */
  readonly ownName?: string;
  /** Its machine's address, if placeMembers found the machine. */
  readonly address?: string;
  readonly peerURLs: readonly string[];
  readonly clientURLs: readonly string[];
  readonly isLearner: boolean;
  /** Its own answer to `etcdctl endpoint status`. */
  readonly status?: {
    readonly version: string;
    readonly dbSizeBytes: number;
    readonly dbInUseBytes: number;
    readonly leaderId: string;
    readonly raftTerm: number;
    readonly raftIndex: number;
    readonly raftAppliedIndex?: number;
    /** Revision of the store. */
    readonly revision?: number;
    /** Database size at which the member raises NOSPACE. Not reported before etcd 3.6. */
    readonly quotaBytes?: number;
    readonly errors: readonly string[];
  };
  readonly error?: string;
  /** The foreign process that has its port, in words. */
  readonly conflict?: string;
}

/** Alarms: NOSPACE, CORRUPT, or the number of an unknown one. */
export interface ObservedEtcd {
  readonly members: readonly ObservedMember[];
  readonly alarms: readonly { readonly memberId: string; readonly alarm: string }[];
  /** Present when members disagree about the membership. `members` then comes from one side only. */
  readonly split?: readonly SplitSide[];
}

/** One side of a split brain: machines that share an etcd history. */
export interface SplitSide {
  readonly machines: readonly string[];
  /** Names of the members that they list; empty if none of them responds. */
  readonly members: readonly string[];
  /** Present if they have a leader, and so accept writes. */
  readonly leaderId?: string;
  readonly revision?: number;
  /** Addresses in this side's cluster record; empty if there is no record, absent if it could not be read. */
  readonly recorded?: readonly string[];
}
