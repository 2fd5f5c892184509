/** An edit of cluster.yaml that a running cluster cannot follow. */
export interface FieldChange {
  readonly field: string;
  readonly was: string;
  readonly is: string;
  /** Why it is refused, or what to do instead. */
  readonly why: string;
}
