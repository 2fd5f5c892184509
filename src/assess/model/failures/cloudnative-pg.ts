// Risks of CloudNativePG that the loss of a node, as it is placed now, does not show.
import { type Cluster, isSeen, itemsOf, keyOf, type MemberSet, servingPods } from '../cluster.ts';
import type { RiskDraft } from '../effects.ts';
import { nameOf, replicate } from '../fixes/remedies.ts';
import { memberSets } from '../patterns.ts';

/** The default of spec.smartShutdownTimeout. A failed isolation check only starts a smart shutdown. */
const SMART_SHUTDOWN_SECONDS = 180;
/** The minor version from which a primary checks whether it is isolated. */
const FIRST_WITH_CHECK = 27;

const isCloudNativePg = ({ groups }: MemberSet): boolean =>
  groups.some(({ spec }) => Object.keys(spec.labels).some((key) => key.startsWith('cnpg.io/instance')));

/** A primary can move to the operator's node at any time, so it does not matter where it is now. */
function singleOperator({ operator }: MemberSet): RiskDraft[] {
  const [group] = operator;
  if (group === undefined || new Set(servingPods(operator).map(({ node }) => node)).size !== 1) return [];
  const message = `${nameOf(group.workload)}, CloudNativePG's operator, runs on one node: if that node fails with a primary, no standby is promoted until the operator is replaced`;
  const subject = group.workload.name;
  return [{ code: 'single-operator', severity: 'warning', subject, message, remedies: replicate(group) }];
}

function lacksIsolationCheck({ operator }: MemberSet): boolean {
  const minors = operator
    .flatMap(({ spec }) => spec.images ?? [])
    .map((image) => /cloudnative-pg:v?1\.(\d+)/.exec(image));
  return minors.some((match) => Number(match?.[1]) < FIRST_WITH_CHECK);
}

function cutOffPrimary({ recording }: Cluster, set: MemberSet): RiskDraft[] {
  const { namespace = '', name } = set.name;
  const key = keyOf(set.name);
  const recorded = itemsOf(recording, 'postgresClusters').find((one) => keyOf(one) === key);
  const seconds = recorded?.smartShutdownTimeout ?? SMART_SHUTDOWN_SECONDS;
  const isUnchecked = recorded?.noIsolationCheck === true || lacksIsolationCheck(set);
  if (recorded?.isSynchronous || (seconds === 0 && !isUnchecked)) return [];
  const duration = isUnchecked ? 'as long as it is cut off' : `for about ${seconds} s`;
  const isUnseen = !isSeen(recording, 'postgresClusters', namespace) || recorded === undefined;
  const doubt = isUnseen ? ". Its settings were not seen, so this assumes CloudNativePG's defaults" : '';
  const message = `a cut-off primary of ${key} keeps committing on open connections ${duration}, also after its standby is promoted, and those rows are lost${doubt}`;
  const spec = {
    smartShutdownTimeout: 0,
    ...(isUnchecked && { probes: { liveness: { isolationCheck: { enabled: true } } } }),
  };
  const needs = lacksIsolationCheck(set) ? `Upgrade CloudNativePG to 1.${FIRST_WITH_CHECK} or later first. ` : '';
  const remedy = {
    id: `cut-off-primary/${key}`,
    title: `Let a cut-off primary of ${key} stop at once`,
    note: `${needs}Every shutdown of an instance then ends its open connections. Synchronous replication also prevents the loss.`,
    command: [
      'kubectl',
      '-n',
      namespace,
      'patch',
      'clusters.postgresql.cnpg.io',
      name,
      '--type=merge',
      '-p',
      JSON.stringify({ spec }),
    ],
  };
  return [{ code: 'cut-off-primary', severity: 'warning', subject: set.name, message, remedies: [remedy] }];
}

/** A single instance has no standby to promote. */
export function cloudNativePgRisks(cluster: Cluster): RiskDraft[] {
  const sets = memberSets(cluster).filter((set) => set.size > 1 && isCloudNativePg(set));
  const ofOperator = sets[0] && cluster.nodes.size > 1 ? singleOperator(sets[0]) : [];
  return [...ofOperator, ...sets.flatMap((set) => cutOffPrimary(cluster, set))];
}
