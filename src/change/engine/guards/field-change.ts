/** An edit of cluster.yaml that a running cluster cannot follow. */
export interface FieldChange {
  readonly field: string;
  /** Set if the field is this machine's address. */
  readonly addressOf?: string;
  readonly was: string;
  readonly is: string;
  /** Why it is refused, or what to do instead. */
  readonly why: string;
}
