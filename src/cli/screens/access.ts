// Draws who has access to a cluster.
import type { ActiveAccess } from '../../cluster/kube/access/access.ts';
import { renderTable } from '../../core/terminal/table.ts';
import type { Theme } from '../../core/terminal/theme.ts';

/** Bindings that quorate did not make. */
export function renderActiveAccess(standing: readonly ActiveAccess[], theme: Theme): string {
  return renderTable<ActiveAccess>(
    [
      { header: 'KIND', value: ({ kind }) => kind },
      { header: 'NAME', value: ({ name }) => name },
      { header: 'ROLE', value: ({ role }) => role },
      { header: 'NAMESPACE', value: ({ namespace }) => namespace ?? 'all' },
      { header: 'BINDING', value: ({ binding }) => binding, shrinks: true },
    ],
    standing,
    theme,
  );
}
