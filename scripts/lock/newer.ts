// `make newer`: the components that have a newer patch release. Exits with 1 for one, or for an unreadable list.
import { componentVersions, supportedKubernetesVersions } from '../../src/artifacts/components.ts';
import { DEFAULTS } from '../../src/spec/defaults.ts';
import { newerPatches } from './patches.ts';

const [proxy = 'https://proxy.golang.org'] = (process.env.GOPROXY ?? '')
  .split(/[,|]/)
  .filter((one) => one.startsWith('http'));
const list = async (module: string): Promise<readonly string[]> => {
  const response = await fetch(`${proxy}/${module}/@v/list`, { signal: AbortSignal.timeout(60_000) });
  if (!response.ok) throw new Error(`HTTP ${response.status}`);
  return (await response.text()).split('\n');
};
const lines = await newerPatches(
  supportedKubernetesVersions().map((one) => componentVersions(one, { runc: DEFAULTS.runc })),
  list,
);
console.log(lines.join('\n') || 'every component has its newest patch release');
process.exitCode = lines.length === 0 ? 0 : 1;
