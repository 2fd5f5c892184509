// Arguments of the scheduler's plugins. Their type follows from the plugin's name.
import type { SpecFinding, SpecPath } from '../../problem.ts';
import { UPSTREAM } from '../../upstream/table.ts';
import { isMap } from '../../yaml/values.ts';
import { checkValue } from './fields.ts';

export function* checkPluginArguments(configuration: unknown, path: SpecPath, minor: number): Iterable<SpecFinding> {
  for (const [index, profile] of listIn(configuration, 'profiles').entries()) {
    for (const [number, plugin] of listIn(profile, 'pluginConfig').entries()) {
      const type = isMap(plugin) ? `${plugin.name}Args` : '';
      if (!isMap(plugin) || plugin.args === undefined || !Object.hasOwn(UPSTREAM.types, type)) continue;
      const place = [...path, 'profiles', index, 'pluginConfig', number, 'args'];
      yield* checkValue(plugin.args, type, { path: place, minor });
    }
  }
}

function listIn(value: unknown, field: string): readonly unknown[] {
  const list = isMap(value) ? value[field] : undefined;
  return Array.isArray(list) ? list : [];
}
