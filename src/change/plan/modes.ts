// The modes of a change or of one machine's outage, and the rules that each follows.

/**
 * - `normal`: the cluster works.
 * - `repair`: the API works, and the change replaces something broken.
 * - `recovery`: the API is down, or about to be replaced.
 * - `move`: hosts have new addresses, so the API may be down although nothing is broken.
 */
export type ChangeMode = 'normal' | 'repair' | 'recovery' | 'move';

export interface ModeRules {
  /** The plan is made from the API and etcd too, and passes the guards that need them. */
  readonly readsApi: boolean;
  /** Refuses an older quorate and a jump of versions. The phases of `up` refuse an older quorate in every mode. */
  readonly checksVersions: boolean;
  /** Waits for applications and for new leaders, and refuses a join that weakens etcd. A broken cluster cannot. */
  readonly expectsHealth: boolean;
  /** The mode of the phases that had to wait for the API. */
  readonly afterwards: ChangeMode;
}

const RULES: Readonly<Record<ChangeMode, ModeRules>> = {
  normal: { readsApi: true, checksVersions: true, expectsHealth: true, afterwards: 'normal' },
  repair: { readsApi: true, checksVersions: false, expectsHealth: false, afterwards: 'repair' },
  recovery: { readsApi: false, checksVersions: false, expectsHealth: false, afterwards: 'repair' },
  move: { readsApi: false, checksVersions: true, expectsHealth: true, afterwards: 'normal' },
};

export const rulesOf = ({ mode = 'normal' }: { readonly mode?: ChangeMode }): ModeRules => RULES[mode];
