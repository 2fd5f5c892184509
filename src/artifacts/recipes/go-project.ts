// What the projects that are built from Go modules share: Kubernetes' libraries, and edits of their source.
import { releaseOf } from '../../spec/versions/release-components.ts';
import type { GoModule, SourceEdit, SourceProject } from './recipe-types.ts';

export function goProject(
  name: string,
  modules: readonly GoModule[],
  extra: Partial<SourceProject> = {},
): SourceProject {
  const version = modules[0]?.version ?? '';
  const base = { version, compiler: 'go', modules, cgo: false, tags: [], flags: [], tools: [] } as const;
  return { id: `${name}-${extra.version ?? version}`, ...base, ...extra };
}

/** Removes imports that only register a plugin: `_ "example.org/plugin/x"`. */
export function withoutPlugins(...names: readonly string[]): SourceEdit {
  const isPlugin = (line: string) => names.some((name) => new RegExp(`^\\s*_ ".*/${name}"$`).test(line));
  return (content) =>
    content
      .split('\n')
      .filter((line) => !isPlugin(line))
      .join('\n');
}

export function moduleOf(path: string, version: string, sum: string | undefined): GoModule {
  return { path, version, ...(sum === undefined ? {} : { sum }) };
}

export function kubernetesModule(version: string): GoModule {
  return moduleOf('k8s.io/kubernetes', version, releaseOf(version)?.moduleSum);
}

/** Version flags as in hack/lib/version.sh of Kubernetes; the second package makes the User-Agent. */
export function kubernetes(version: string): SourceProject {
  const [major = '', minor = ''] = version.slice(1).split('.');
  const values = { gitVersion: version, gitMajor: major, gitMinor: minor, gitTreeState: 'clean' };
  const flags = ['k8s.io/component-base/version', 'k8s.io/client-go/pkg/version'].flatMap((name) =>
    Object.entries(values).map(([key, value]) => `-X ${name}.${key}=${value}`),
  );
  const stagingVersion = version.replace(/^v1\./, 'v0.');
  return goProject('kubernetes', [kubernetesModule(version)], { flags, stagingVersion });
}
