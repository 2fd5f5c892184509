// The nodes in their zones. Each tile shows what stops when that node fails, and links to the details.
import type { JSX } from 'preact';
import { count } from '../../core/terminal/format.ts';
import type { Findings, NodeSummary, Scenario } from '../findings.ts';
import { isLoss, isOutage, type Shown, shortSubject, subjectOf, type Tone, toneOf } from './words.ts';

/** With more nodes, each is a small square. */
const MAX_TILES = 48;
const MAX_CHIPS = 4;

const LEGEND: Readonly<Record<Tone, string>> = {
  failed: 'something stays down',
  warning: 'something stops and returns',
  unknown: 'unknown',
  ok: 'nothing stops',
};

/** Names may contain anything, so ids use the index. */
export const scenarioId = (index: number): string => `failure-${index + 1}`;

interface Link {
  readonly scenario: Scenario;
  readonly href: string;
}

export function Picture({ report, scenarios }: { report: Findings; scenarios: readonly Shown[] }): JSX.Element {
  const links = new Map<string, Link>();
  for (const [index, scenario] of scenarios.entries()) {
    if (!isLoss(scenario)) continue;
    const link = { scenario, href: `#${scenarioId(index)}` };
    for (const name of scenario.names) links.set(`node ${name}`, link);
    for (const name of scenario.zones ?? []) links.set(`zone ${name}`, link);
  }
  const zones = Map.groupBy(report.nodes, ({ zone }) => zone);
  const isDense = report.nodes.length > MAX_TILES;
  return (
    <figure class={isDense ? 'zones dense' : 'zones'}>
      {[...zones]
        .sort(([a = '~'], [b = '~']) => (a < b ? -1 : 1))
        .map(([zone, nodes]) => (
          <div key={zone} class="zone">
            <Tile
              name={zone === undefined ? 'No zone' : `Zone ${zone}`}
              note={count(nodes.length, 'node')}
              link={links.get(`zone ${zone}`)}
            />
            <div class="nodes">
              {nodes.map((node) => (
                <Tile
                  key={node.name}
                  name={node.name}
                  note={noteOf(node)}
                  link={links.get(`node ${node.name}`)}
                  isSmall={isDense}
                />
              ))}
            </div>
          </div>
        ))}
      <figcaption class="legend">
        {Object.entries(LEGEND).map(([tone, text]) => (
          <span key={tone} class={`sign ${tone}`}>
            {text}
          </span>
        ))}
      </figcaption>
    </figure>
  );
}

function noteOf({ controlPlane, pods, ready }: NodeSummary): string {
  return [...(controlPlane ? ['control plane'] : []), count(pods, 'pod'), ...(ready ? [] : ['not ready'])].join(', ');
}

interface TileProps {
  readonly name: string;
  readonly note: string;
  /** Absent if its loss was not simulated. */
  readonly link: Link | undefined;
  readonly isSmall?: boolean;
}

function Tile({ name, note, link, isSmall = false }: TileProps): JSX.Element {
  const tone = link && toneOf(link.scenario);
  const stopped = link?.scenario.impacts.filter(isOutage) ?? [];
  const title = tone && `If ${name} fails: ${LEGEND[tone]}`;
  if (isSmall)
    return (
      <a class={`tile sign ${tone ?? ''}`} href={link?.href} title={title ?? name}>
        <span class="sr">{name}</span>
      </a>
    );
  return (
    <a class={`tile ${tone ?? ''}`} href={link?.href} title={title}>
      <b class={tone && `sign ${tone}`}>{name}</b>
      <span class="note">{note}</span>
      <ul>
        {stopped.slice(0, MAX_CHIPS).map((impact) => (
          <li key={subjectOf(impact)} class={`sign ${toneOf(impact)}`}>
            {shortSubject(impact)}
          </li>
        ))}
        {stopped.length > MAX_CHIPS && <li>and {stopped.length - MAX_CHIPS} more</li>}
      </ul>
    </a>
  );
}
