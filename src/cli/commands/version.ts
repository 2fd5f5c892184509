import { componentVersions, supportedKubernetesVersions } from '../../artifacts/components.ts';
import { DEFAULTS } from '../../spec/defaults.ts';
import type { CommandDefinition, Result } from '../command.ts';
import { COMMIT, VERSION } from '../version.ts';

export const command: CommandDefinition = {
  kind: 'Version',
  description:
    'Shows the version and commit of quorate, its Node.js and platform, and the pinned version of every upstream component of a new cluster. Contacts no machine.',
  examples: [
    ['quorate version', 'as text'],
    ['quorate version -o json', 'for a script'],
  ],
};

export async function run(): Promise<Result> {
  const supported = supportedKubernetesVersions();
  const components = componentVersions(supported[0] ?? '', { runc: DEFAULTS.runc });
  const commit = COMMIT === '' ? null : COMMIT;
  const platform = `${process.platform}/${process.arch}`;
  const parts = Object.entries(components).map(([name, version]) => [kebab(name), version] as const);
  const width = Math.max(...parts.map(([name]) => name.length));
  const built = `${commit === null ? '' : `commit ${commit}, `}Node.js ${process.version}, ${platform}`;
  return {
    data: {
      quorate: VERSION,
      commit,
      node: process.version,
      platform,
      supportedKubernetesVersions: supported,
      components,
    },
    text: ({ style }) =>
      [
        `${style.bold(`quorate ${VERSION}`)}  (${built})`,
        'components of a new cluster:',
        ...parts.map(([name, version]) => `  ${name.padEnd(width)}  ${version}`),
        `tested with Kubernetes ${supported.join(', ')}; quorate upgrade lists newer patch releases`,
      ].join('\n'),
  };
}

/** cniPlugins: cni-plugins */
function kebab(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}
