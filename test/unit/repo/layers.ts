/**
 * The folders of src/ from the ground up: each imports only from those before it.
 * docs/development/source-tour.md describes them.
 */
export const LAYERS = [
  'core',
  'spec',
  'cloud',
  'artifacts',
  'pki',
  'node',
  'machines',
  'rke2',
  'cluster',
  'backup-archive',
  'assess',
  'charts',
  'change',
  'fence-watcher',
  'doctor',
  'support',
  'diagnosis',
  'security',
  'certificates',
  'backup',
  'drills',
  'adopt',
  'lab',
  'dashboard',
  'cli',
] as const;

/** The place of a file below src/ in the table, -1 for one without. */
export function layerOf(path: string): number {
  return LAYERS.findIndex((layer) => path.startsWith(`src/${layer}/`));
}
