// The options and the handler that `up` and `apply` share.

import { Option } from 'commander';
import type { RestoreRequest } from '../../change/addons/restore-objects.ts';
import { FAMILIES } from '../../core/error-codes.ts';
import { QuorateError } from '../../core/errors.ts';
import { checkWorkloads } from '../../diagnosis/gather/workloads.ts';
import { BUNDLE_OPTIONS, type BundleFlags, bundleFromFlags } from '../bundle/options.ts';
import { changeResult, confirmPlan } from '../change.ts';
import type { Invocation, Result, Session } from '../command.ts';
import { confirmOption, wipeForeignOption } from '../options/global-options.ts';
import { withEndpointClients } from './endpoint-clients.ts';
import { showPlan } from './plan.ts';
import { confirmSaved, openHold, outOption } from './saved-plan.ts';
import { up } from './up.ts';

/** Conditions that no change waits for. Others of that kind, such as a failed backup, are only printed. */
const OF_NODES = ['pod-starts', 'manifests', 'kubelets', 'pod-network'];

export const UP_DESCRIPTION =
  'Compares the cluster with its file, shows the plan, asks for confirmation, applies it, and waits until the cluster is healthy. It exits with 7 if a node then starts no pods or is cut off. If nothing has changed, it leaves the cluster alone; after an interruption it continues where it stopped. If hosts have new addresses in the file, it first moves the cluster there, in a plan of its own. It also caches on this host the binaries that a restore or rehearsal needs.';

export const UP_OPTIONS = [
  new Option('--dry-run', 'show the plan and change nothing'),
  outOption('with --dry-run: '),
  new Option('--plan <file>', 'apply a saved plan without asking; refuse anything that it does not have').conflicts(
    'out',
  ),
  new Option(
    '--restore-objects [objects...]',
    'undo manual edits of the objects that quorate ships: all, or those named as KIND/NAME; it reads no backup and leaves your own objects alone (for those: quorate backup restore)',
  ),
  new Option('--remove-added-fields', 'with --restore-objects: also remove fields that quorate does not set'),
  new Option('--rebalance', 'also spread stateless workloads that are crowded on one node or zone'),
  ...BUNDLE_OPTIONS,
  confirmOption(),
  wipeForeignOption(),
];

interface UpFlags extends BundleFlags {
  readonly single?: boolean;
  readonly rebalance?: boolean;
  readonly dryRun?: boolean;
  readonly out?: string;
  readonly plan?: string;
  readonly wipeForeign?: readonly string[];
  readonly restoreObjects?: true | readonly string[];
  readonly removeAddedFields?: boolean;
}

function restoreFromFlags({ restoreObjects, removeAddedFields = false }: UpFlags): RestoreRequest | undefined {
  if (restoreObjects !== undefined)
    return { names: restoreObjects === true ? [] : restoreObjects, removesAdded: removeAddedFields };
  if (!removeAddedFields) return undefined;
  throw new QuorateError('USAGE', '--remove-added-fields needs --restore-objects', {
    hint: 'see what it would remove: quorate up --restore-objects --remove-added-fields --dry-run',
  });
}

export async function runUp(session: Session, { options }: Invocation<UpFlags>): Promise<Result> {
  const { single = false, dryRun, wipeForeign = [], rebalance, out, plan } = options;
  if (out !== undefined && !dryRun)
    throw new QuorateError('USAGE', '--out needs --dry-run', { hint: 'to apply a saved plan, pass it with --plan' });
  const request = { wipeForeign, rebalance, restore: restoreFromFlags(options) };
  const spec = await session.spec({ showWarnings: true, single });
  const hold = plan === undefined ? undefined : await openHold(session, spec, plan, request);
  if (dryRun) return showPlan(session, spec, request, { out, hold });
  const report = await up(session.ctx, spec, {
    ...bundleFromFlags(options),
    ...request,
    takesNewDefaults: true,
    hold,
    confirm: hold === undefined ? confirmPlan(session) : confirmSaved(session),
    lastCheck: checkWorkloads,
  });
  const hasBrokenNode = report.conditions.some(({ id, state }) => state === 'failed' && OF_NODES.includes(id));
  const result = { ...(hasBrokenNode && { exitCode: FAMILIES.kube }), ...changeResult(report) };
  return withEndpointClients(session, spec, report, result);
}
