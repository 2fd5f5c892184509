// runc, containerd and etcd in the output of `quorate upgrade`.

import type { ComponentState } from '../../cluster/view/pinnable-versions.ts';
import { type Column, renderTable } from '../../core/terminal/table.ts';
import type { Theme } from '../../core/terminal/theme.ts';
import { abbreviateNames } from '../../core/text.ts';
import { isOlder } from '../../spec/versions/versions.ts';

export interface ComponentReport extends ComponentState {
  /** The newest patch release; absent if upstream could not be queried. */
  readonly newest?: string;
}

function installed({ machines }: ComponentReport): string {
  const on = (version: string): string[] => machines.flatMap((one) => (one.version === version ? one.name : []));
  const versions = [...new Set(machines.map(({ version }) => version))];
  return versions.map((version) => `${version} on ${abbreviateNames(on(version))}`).join('; ') || 'unknown';
}

const COLUMNS: readonly Column<ComponentReport>[] = [
  { header: 'NAME', value: ({ name }) => name },
  { header: 'WANTED', value: ({ wanted }) => wanted },
  { header: 'NEWEST PATCH', value: ({ newest }) => newest ?? 'unknown' },
  { header: 'INSTALLED', value: installed },
];

export function componentLines(components: readonly ComponentReport[], theme: Theme): readonly string[] {
  if (components.length === 0) return [];
  const pins = components.flatMap(({ name, wanted, newest = '' }) =>
    isOlder(wanted, newest) ? `${name}: ${newest}` : [],
  );
  return [
    theme.style.cyan('Components'),
    renderTable(COLUMNS, components, theme, '  '),
    ...(pins.length === 0 ? [] : [`to patch them, add to spec.versions: { ${pins.join(', ')} }; then: quorate up`]),
  ];
}
