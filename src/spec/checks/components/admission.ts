// Admission plugins: their names, and the configuration of each.
import { assignment } from '../../mistakes/fixes.ts';
import { didYouMean } from '../../mistakes/suggest.ts';
import { formatPath, invalid, type SpecFinding, type SpecPath, warning } from '../../problem.ts';
import { PLUGIN_CONFIGURATIONS } from '../../upstream/admission.ts';
import { findEntry, namesIn, UPSTREAM } from '../../upstream/table.ts';
import { isMap } from '../../yaml/values.ts';
import type { SpecView } from '../view.ts';
import { checkValue } from './fields.ts';

const API_SERVER: SpecPath = ['spec', 'apiServer'];

export function* checkAdmission({ spec }: SpecView, minor: number): Iterable<SpecFinding> {
  const { extraArgs, admission } = spec.apiServer ?? {};
  for (const flag of ['enable-admission-plugins', 'disable-admission-plugins']) {
    const path = [...API_SERVER, 'extraArgs', flag];
    const names = [extraArgs?.[flag] ?? []].flat().flatMap((text) => String(text).split(','));
    for (const name of names) yield* checkPlugin(name.trim(), path, minor);
    if (flag.startsWith('enable') && names.includes('AlwaysPullImages')) {
      const message = 'with AlwaysPullImages, no new pod starts while its registry is unreachable, not even kube-proxy';
      yield warning(path, message, 'leave it out if the machines may lose their registry, or have none');
    }
    if (flag.startsWith('disable') && names.includes('NodeRestriction')) {
      const message = 'without NodeRestriction, a stolen credential of one kubelet can change all nodes';
      yield invalid(path, message, 'leave NodeRestriction out');
    }
  }
  const plugins = isMap(admission) && Array.isArray(admission.plugins) ? admission.plugins : [];
  for (const [index, plugin] of plugins.entries()) {
    const path = [...API_SERVER, 'admission', 'plugins', index];
    if (!isMap(plugin)) continue;
    if (typeof plugin.name === 'string') yield* checkPlugin(plugin.name, [...path, 'name'], minor);
    else if (plugin.name === undefined) {
      yield invalid(path, `${formatPath(path)} has no name`, 'add, for example: name: PodNodeSelector');
    }
    yield* checkPluginConfiguration(plugin, path, minor);
  }
}

function* checkPlugin(name: string, path: SpecPath, minor: number): Iterable<SpecFinding> {
  const { kind, absence } = findEntry(UPSTREAM.admissionPlugins, name, minor);
  if (kind !== undefined) return;
  const removal = path.at(-1) === 'name' ? 'remove this plugin' : `remove ${name} from the list`;
  const meant = didYouMean(name, namesIn(UPSTREAM.admissionPlugins, minor));
  const message = `admission plugin ${name} ${absence ?? `does not exist in v1.${minor}`}`;
  yield invalid(path, message, meant === undefined || absence !== undefined ? removal : `did you mean ${meant}?`);
}

function* checkPluginConfiguration(
  { name, configuration, path: file }: Readonly<Record<string, unknown>>,
  path: SpecPath,
  minor: number,
): Iterable<SpecFinding> {
  if (configuration === undefined) {
    if (file !== undefined) return;
    const message = `plugin ${name} has no configuration`;
    const fix = `add configuration: { … }, or only enable it: enable-admission-plugins: ${name} in extraArgs`;
    yield invalid(path, message, fix);
    return;
  }
  const place = [...path, 'configuration'];
  const known = PLUGIN_CONFIGURATIONS[String(name)];
  if (known !== undefined) {
    yield* checkValue(configuration, known.type, { path: place, minor });
    for (const key of ['apiVersion', 'kind'] as const) {
      const written = isMap(configuration) ? configuration[key] : undefined;
      if (written === undefined || written === known[key]) continue;
      const message = `${formatPath([...place, key])} must be ${known[key]}`;
      yield invalid([...place, key], message, `write: ${assignment([key], known[key])}, or leave it out`);
    }
  } else if (name === 'PodNodeSelector' && isMap(configuration) && !isMap(configuration.podNodeSelectorPluginConfig)) {
    const message = 'the selectors of PodNodeSelector belong under podNodeSelectorPluginConfig';
    const fix = `write: ${assignment(['configuration'], { podNodeSelectorPluginConfig: configuration })}`;
    yield invalid(place, message, fix);
  }
}
