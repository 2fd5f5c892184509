// `quorate artifacts list --machine NAME`.
import { openFleet } from '../../../change/open/open-fleet.ts';
import { count } from '../../../core/terminal/format.ts';
import { renderTable } from '../../../core/terminal/table.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import { type InstalledComponent, readInventory } from '../../../machines/inventory.ts';
import type { Result, Session } from '../../command.ts';
import { shortDigest } from './shared.ts';

/** What `-o json` prints. */
export interface InventoryReport {
  readonly machine: string;
  readonly components: readonly InstalledComponent[];
}

/** `names`: the components to show; empty for all. Throws MACHINE_NOT_FOUND, MACHINE_UNREACHABLE. */
export async function showInventory(session: Session, name: string, names: readonly string[]): Promise<Result> {
  const spec = await session.spec();
  const machine = openFleet(session.ctx, spec).machine(name);
  const all = await readInventory(session.ctx, machine, spec);
  const isWanted = (component: InstalledComponent) => names.includes(component.name.replace(/^.*\//, ''));
  const report: InventoryReport = { machine: name, components: names.length === 0 ? all : all.filter(isWanted) };
  return { data: report, text: (theme) => render(report, theme) };
}

const WORDS: Readonly<Record<InstalledComponent['state'], string>> = {
  ok: 'as expected',
  changed: 'changed since it was installed',
  other: 'differs from the cache on this host',
  missing: 'missing',
  foreign: '-',
};

function render({ machine, components }: InventoryReport, theme: Theme): string {
  const { green, red, yellow, dim } = theme.style;
  const colours = { ok: green, changed: red, missing: red, other: yellow, foreign: dim };
  const table = renderTable<InstalledComponent>(
    [
      { header: 'KIND', value: ({ kind }) => kind },
      { header: 'NAME', value: ({ name }) => name, shrinks: true },
      { header: 'VERSION', value: ({ version }) => version },
      { header: 'FROM', value: ({ source }) => source ?? '-' },
      { header: 'DIGEST', value: ({ digest }) => shortDigest(digest) },
      { header: 'STATE', value: ({ state }) => WORDS[state], paint: (text, { state }) => colours[state](text) },
    ],
    components,
    theme,
  );
  const changed = components.filter(({ state }) => state === 'changed' || state === 'missing').length;
  const verdict = changed === 0 ? 'none has changed since it was installed' : `${changed} changed or missing`;
  return `${table}\n\n${machine}: ${count(components.length, 'component')}, ${verdict}`;
}
