// Whether pods get the retry rules from quorate's chained CNI plugin. They work without them, so these are notes.

import { mapLimit } from '../../../core/concurrency.ts';
import type { Context } from '../../../core/context.ts';
import { messageOf } from '../../../core/errors.ts';
import { escapeControlCharacters } from '../../../core/terminal/escape.ts';
import { abbreviateNames, firstLine } from '../../../core/text.ts';
import { throwIfAborted } from '../../../core/time/wait.ts';
import type { Fleet } from '../../../machines/fleet.ts';
import { runsThere } from '../../../node/component.ts';
import { CNI_DIR, NETWORK_NAMES } from '../../../node/network/chained-plugin.ts';
import { POD_RETRY_SCRIPT_PATH, podRetry, podRetryScript } from '../../../node/network/pod-retry.ts';
import { isRetryUnsupported, RETRY_UNIT } from '../../../node/network/service-retry.ts';
import { renderScript, runScript } from '../../../node/scripts/script.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import { onMachines } from '../../advice/next-step.ts';
import type { Finding } from '../../findings/finding.ts';
import { showJournal } from '../../findings/machine.ts';
import { PROBE_CONCURRENCY, readyNodes } from '../../network/network.ts';
import type { Observation } from '../../observed.ts';
import firstNetwork from './first-network.sh';

const RETRY = {
  id: 'pod-retry',
  severity: 'note',
  more: 'docs/guides/connections.md#pods-without-the-retry-rules',
} as const;
const DISPLACED = {
  id: 'network-displaced',
  severity: 'note',
  more: 'docs/reference/differences-from-kubeadm.md#multus',
} as const;

interface NodeOutput {
  readonly node: string;
  readonly lines: readonly string[];
  readonly error?: string;
}

const nodesOf = (outputs: readonly NodeOutput[]): readonly string[] => outputs.map(({ node }) => node);

/** Throws only ABORTED. */
export async function podRetryNotes(ctx: Context, fleet: Fleet, observed: Observation): Promise<readonly Finding[]> {
  // flannel's pods use the rules of their node.
  if (fleet.spec.networking.former !== undefined) return [];
  const outputs = await runWhere(ctx, fleet, observed, podRetryScript());
  const unchecked = failures(outputs, 'the retry rules of pods').map((title) => ({ ...RETRY, title }));
  const nodes = nodesOf(outputs.filter(({ lines }) => lines.length > 0));
  if (nodes.length === 0) return unchecked;
  const pods = abbreviateNames(outputs.flatMap(({ lines }) => lines));
  const title = `${abbreviateNames(nodes)}: pods lack the retry rules, so their connections to a dead node's pods fail until it is NotReady: ${pods}`;
  const load = onMachines(nodes, POD_RETRY_SCRIPT_PATH, 'load');
  const hasScript = nodes.every((node) => observed.machines[node]?.facts?.files[POD_RETRY_SCRIPT_PATH] !== undefined);
  return [{ ...RETRY, title, command: hasScript ? load : `quorate up && ${load}` }, ...unchecked];
}

const FIRST_NETWORK_SCRIPT = renderScript(firstNetwork, {
  CNI_DIR,
  CHAINED_NETWORKS: Object.values(NETWORK_NAMES).join(' '),
});

/** Throws only ABORTED. */
export async function displacedNetworkNotes(
  ctx: Context,
  fleet: Fleet,
  observed: Observation,
): Promise<readonly Finding[]> {
  const outputs = await runWhere(ctx, fleet, observed, FIRST_NETWORK_SCRIPT);
  const displaced = outputs.filter(({ lines: [, state] }) => state === 'unchained' || state === 'unused');
  const notes = [...Map.groupBy(displaced, ({ lines: [network = ''] }) => network)].map(([network, same]): Finding => {
    const [name, ...path] = network.split(' ');
    const verb = same.some(({ lines: [, state] }) => state === 'unchained') ? 'do' : 'may';
    return {
      ...DISPLACED,
      title: `${abbreviateNames(nodesOf(same))}: containerd uses the network ${name} of ${path.join(' ')}, so new pods ${verb} not get the retry rules`,
      command: onMachines(nodesOf(same).slice(0, 1), 'ls', '-l', CNI_DIR),
      kind: 'inspect',
    };
  });
  return [...notes, ...failures(outputs, 'the CNI configuration').map((title) => ({ ...DISPLACED, title }))];
}

/** On the Ready nodes whose pods get the retry rules. */
function runWhere(ctx: Context, fleet: Fleet, observed: Observation, script: string): Promise<readonly NodeOutput[]> {
  const { spec } = fleet;
  const nodes = readyNodes(spec, observed).filter((machine) => runsThere(podRetry, spec, machine));
  return mapLimit(nodes, PROBE_CONCURRENCY, async ({ name: node }): Promise<NodeOutput> => {
    try {
      const options = { timeoutMs: 20_000, allowFailure: true };
      const { exitCode, stdout, stderr } = await runScript(ctx, fleet.machine(node), script, [], options);
      const lines = escapeControlCharacters(stdout.split('\n').filter(Boolean));
      return exitCode === 0 ? { node, lines } : { node, lines, error: firstLine(stderr) || `exit code ${exitCode}` };
    } catch (error) {
      throwIfAborted(ctx);
      return { node, lines: [], error: firstLine(messageOf(error)) };
    }
  });
}

function failures(outputs: readonly NodeOutput[], what: string): readonly string[] {
  const failed = outputs.filter(({ error }) => error !== undefined);
  return [...Map.groupBy(failed, ({ error = '' }) => error)].map(
    ([error, same]) => `${abbreviateNames(nodesOf(same))}: cannot check ${what}: ${error}`,
  );
}

export function serviceRetryNotes(spec: ClusterSpec, { machines }: Observation): readonly Finding[] {
  const names = spec.machines.flatMap((machine) => {
    const facts = machines[machine.name]?.facts;
    return facts && isRetryUnsupported(spec, machine, facts) ? machine.name : [];
  });
  if (names.length === 0) return [];
  const title = `${abbreviateNames(names)}: nft could not load the rules of ${RETRY_UNIT}, so connections to a dead node's pods fail until it is NotReady`;
  const { command } = showJournal(names.join(','), RETRY_UNIT);
  return [
    { id: 'service-retry', severity: 'note', title, command, kind: 'inspect', more: 'docs/guides/applications.md' },
  ];
}
