// Translates a manual change on a machine into fields of cluster.yaml. Pure.
import { isDeepStrictEqual } from 'node:util';
import { parse } from 'yaml';
import { writeYaml } from '../../../core/formats/yaml.ts';
import { unitPath } from '../../../node/component.ts';
import { KUBELET_CONFIG_PATH, KUBELET_DEFAULTS_PATH } from '../../../node/kubelet/kubelet.ts';
import {
  ADMISSION_CONFIG_PATH,
  AUDIT_POLICY_PATH,
  AUTHENTICATION_CONFIG_PATH,
  MANIFESTS_DIR,
  SCHEDULER_CONFIG_PATH,
} from '../../../node/paths.ts';
import type { SpecPath } from '../../../spec/problem.ts';
import { MEMORY_LIMIT } from '../../../spec/syntax.ts';
import { flagAsField, readFlagValue } from '../../../spec/upstream/kubelet-flags.ts';
import { findEntry, NEWEST_MINOR, UPSTREAM } from '../../../spec/upstream/table.ts';
import { commentsOf } from '../../../spec/yaml/edit.ts';
import { type Fields, isMap } from '../../../spec/yaml/values.ts';
import { changedLines } from '../changed-lines.ts';
import type { ManualChange } from './find.ts';

/** A setting that a person has made on one machine. */
export interface Setting {
  /** Relative to `spec`. */
  readonly path: SpecPath;
  readonly value: unknown;
  /** The setting may differ between machines. */
  readonly isOfMachine?: true;
  /** A flag overrides the same field in the kubelet's configuration. */
  readonly isFlag?: true;
}

export interface Translation {
  readonly settings: readonly Setting[];
  /** Changes that no field can express. */
  readonly rest: readonly UntranslatedChange[];
}

export interface UntranslatedChange {
  /** Diff lines, in the format of a plan. */
  readonly lines: readonly string[];
  readonly reason: string;
}

const NO_FIELD = 'cluster.yaml has no field for it';
const NOT_REMOVED = 'fields can change what quorate sets, but not remove it';

type Translator = (written: string, current: string, minor: number) => Translation;

const TRANSLATORS: Readonly<Record<string, Translator>> = {
  [`${MANIFESTS_DIR}/kube-apiserver.yaml`]: manifest('apiServer', 'kube-apiserver'),
  [`${MANIFESTS_DIR}/kube-controller-manager.yaml`]: manifest('controllerManager', 'kube-controller-manager'),
  [`${MANIFESTS_DIR}/kube-scheduler.yaml`]: manifest('scheduler', 'kube-scheduler'),
  [`${MANIFESTS_DIR}/etcd.yaml`]: manifest('etcd', 'etcd'),
  [unitPath('etcd.service')]: etcdUnit,
  [KUBELET_CONFIG_PATH]: (written, current) => {
    const { settings, rest } = fields(parse(written), parse(current), ['kubelet']);
    return { settings: settings.map((setting) => ({ ...setting, isOfMachine: true })), rest };
  },
  '/var/lib/kubelet/kubeadm-flags.env': kubeletFlags,
  [`${unitPath('kubelet.service')}.d/10-kubeadm.conf`]: kubeletFlags,
  [KUBELET_DEFAULTS_PATH]: kubeletFlags,
  // The whole policy: rules are tried in order.
  [AUDIT_POLICY_PATH]: (_written, current) => whole(current, ['apiServer', 'auditPolicy']),
  [AUTHENTICATION_CONFIG_PATH]: configuration(['apiServer', 'authentication']),
  [ADMISSION_CONFIG_PATH]: admission,
  [SCHEDULER_CONFIG_PATH]: configuration(['scheduler', 'configuration']),
};

/** `minor`: the cluster's Kubernetes minor version. */
export function translateToSettings(
  { path, written, current }: ManualChange,
  minor: number = NEWEST_MINOR,
): Translation {
  const translator = TRANSLATORS[path];
  if (translator === undefined) return { settings: [], rest: restOf(written, current, NO_FIELD) };
  try {
    const translation = translator(written, current, minor);
    const comments = path.endsWith('.yaml') ? addedComments(written, current) : [];
    return joined([translation, { settings: [], rest: comments }]);
  } catch {
    return {
      settings: [],
      rest: restOf(written, current, 'cannot parse the file: fix it, or let quorate up overwrite it'),
    };
  }
}

function addedComments(written: string, current: string): readonly UntranslatedChange[] {
  const known = commentsOf(written);
  const lines = commentsOf(current).flatMap((comment) => (known.includes(comment) ? [] : [`+ ${comment}`]));
  return lines.length === 0 ? [] : [{ lines, reason: 'comments are not imported' }];
}

/** The manual changes as diff lines. A plan shows the same lines with opposite signs. */
function restOf(written: string, current: string, reason: string): readonly UntranslatedChange[] {
  const lines = changedLines(written, current);
  return lines.length === 0 ? [] : [{ lines, reason }];
}

interface Pod {
  readonly spec: {
    readonly containers: readonly Container[];
    readonly volumes?: readonly Volume[];
  };
}

interface Container {
  readonly command?: readonly string[];
  readonly volumeMounts?: readonly Mount[];
  readonly resources?: { readonly limits?: { readonly memory?: unknown } };
}

interface Volume {
  readonly name: string;
  readonly hostPath?: { readonly path: string; readonly type?: string };
}

interface Mount {
  readonly name: string;
  readonly mountPath: string;
  readonly readOnly?: boolean;
}

function manifest(field: string, component: string): Translator {
  return (written, current) => {
    const [before, after] = [parse(written) as Pod, parse(current) as Pod];
    const flags = flagChanges(parseFlags(commandOf(before), component), parseFlags(commandOf(after), component), [
      field,
      'extraArgs',
    ]);
    // etcd has no extraVolumes field.
    const volumes = field === 'etcd' ? [] : addedVolumes(before, after);
    const names = volumes.map(({ name }) => name);
    const limit = changedMemoryLimit(before, after);
    const restIn = (pod: Pod) => writeYaml(without(limit === undefined ? pod : withoutMemoryLimit(pod), names));
    const others = restOf(restIn(before), restIn(after), NO_FIELD);
    return {
      settings: [
        ...flags.settings,
        ...(volumes.length === 0 ? [] : [{ path: [field, 'extraVolumes'], value: volumes }]),
        ...(limit === undefined ? [] : [{ path: [field, 'memoryLimit'], value: limit }]),
      ],
      rest: [...flags.rest, ...others],
    };
  };
}

const commandOf = ({ spec }: Pod) => spec.containers[0]?.command?.slice(1) ?? [];

/** As cluster.yaml writes it. Undefined if it is unchanged, or has a unit that cluster.yaml lacks. */
function changedMemoryLimit(before: Pod, after: Pod): string | undefined {
  const limitOf = ({ spec }: Pod) => String(spec.containers[0]?.resources?.limits?.memory ?? 'none');
  const limit = limitOf(after);
  return limit !== limitOf(before) && MEMORY_LIMIT.test(limit) ? limit : undefined;
}

function withoutMemoryLimit(pod: Pod): Pod {
  const [container, ...more] = pod.spec.containers;
  const { memory: _imported, ...limits } = container?.resources?.limits ?? {};
  const first = { ...container, resources: { ...container?.resources, limits } };
  return { ...pod, spec: { ...pod.spec, containers: [first, ...more] } };
}

/** The pod without its flags and these volumes. */
function without(pod: Pod, volumes: readonly string[]): unknown {
  const isLeft = ({ name }: { readonly name: string }) => !volumes.includes(name);
  const [container, ...more] = pod.spec.containers;
  const { command, volumeMounts = [], ...others } = container ?? {};
  const first = { ...others, program: command?.[0], volumeMounts: volumeMounts.filter(isLeft) };
  return { ...pod, spec: { ...pod.spec, containers: [first, ...more], volumes: pod.spec.volumes?.filter(isLeft) } };
}

/** The added hostPath volumes, in the format of extraVolumes. */
function addedVolumes(before: Pod, after: Pod) {
  const known = new Set(before.spec.volumes?.map(({ name }) => name));
  const mounts = after.spec.containers[0]?.volumeMounts ?? [];
  return (after.spec.volumes ?? []).flatMap(({ name, hostPath }) => {
    const own = mounts.filter((mount) => mount.name === name);
    const [mount] = own;
    if (known.has(name) || hostPath === undefined || mount === undefined || own.length > 1) return [];
    const { name: _name, mountPath, readOnly, ...more } = mount;
    // extraVolumes cannot express options such as subPath.
    if (Object.keys(more).length > 0) return [];
    return [
      {
        name,
        hostPath: hostPath.path,
        mountPath,
        ...(readOnly ? { readOnly } : {}),
        ...(hostPath.type ? { pathType: hostPath.type } : {}),
      },
    ];
  });
}

const changedFlags = (before: ParsedFlags, after: ParsedFlags) =>
  [...after].filter(([name, values]) => !isDeepStrictEqual(before.get(name), values));

function removedFlags(before: ParsedFlags, after: ParsedFlags): readonly UntranslatedChange[] {
  const lines = [...before].flatMap(([name, values]) => (after.has(name) ? [] : flagLines('-', name, values)));
  return lines.length === 0 ? [] : [{ lines, reason: NOT_REMOVED }];
}

function flagChanges(before: ParsedFlags, after: ParsedFlags, path: SpecPath): Translation {
  return {
    settings: changedFlags(before, after).map(([name, values]) => ({
      path: [...path, name],
      value: values.length === 1 ? plain(values[0]) : values,
    })),
    rest: removedFlags(before, after),
  };
}

/** Numbers and booleans without quotes, as people write them. */
function plain(text = ''): unknown {
  if (text === 'true' || text === 'false') return text === 'true';
  return text !== '' && String(Number(text)) === text && Number.isSafeInteger(Number(text)) ? Number(text) : text;
}

const ETCD_COMMAND = /^(ExecStart=\S+)((?:.*\\\r?\n)*.*)/m;

function etcdUnit(written: string, current: string): Translation {
  const flagsIn = (text: string) => parseFlags(splitCommandLine(ETCD_COMMAND.exec(text)?.[2] ?? ''), 'etcd');
  const { settings, rest } = flagChanges(flagsIn(written), flagsIn(current), ['etcd', 'extraArgs']);
  const others = (text: string) => text.replace(ETCD_COMMAND, '$1');
  return { settings, rest: [...rest, ...restOf(others(written), others(current), NO_FIELD)] };
}

/** Matches in an environment file or a systemd unit. */
const KUBELET_VARIABLE =
  /^(?:Environment="KUBELET_\w+_ARGS=(.*)"|KUBELET_\w+_ARGS=(?:"((?:[^"\\]|\\[\s\S])*)"|'([^']*)'|(.*)))[ \t\r]*$/gm;

/** Most flags of the kubelet are fields of its configuration: --max-pods is maxPods. */
function kubeletFlags(written: string, current: string, minor: number): Translation {
  const flagsIn = (text: string) => {
    const lines = [...text.matchAll(KUBELET_VARIABLE)].map(([, ...forms]) => forms.join('').replaceAll('\\"', '"'));
    return parseFlags(lines.flatMap(splitCommandLine), 'kubelet');
  };
  const [before, after] = [flagsIn(written), flagsIn(current)];
  const parts = changedFlags(before, after).map(([name, values]): Translation => {
    if (name === 'node-labels') return labelChanges(before.get(name) ?? [], values);
    const field = flagAsField(name, values, 'KubeletConfiguration', minor);
    if ('reason' in field)
      return { settings: [], rest: [{ lines: flagLines('+', name, values), reason: field.reason }] };
    // Merge maps key by key, to keep the keys that cluster.yaml already has.
    const entries = isMap(field.value) ? Object.entries(field.value) : [];
    const path = ['kubelet', ...field.path];
    const own = entries.map(([key, value]) => ({ path: [...path, key], value }));
    const settings = own.length === 0 ? [{ path, value: field.value }] : own;
    return { settings: settings.map((setting) => ({ ...setting, isOfMachine: true, isFlag: true })), rest: [] };
  });
  const others = (text: string) => text.replace(KUBELET_VARIABLE, '');
  const rest = [...removedFlags(before, after), ...restOf(others(written), others(current), NO_FIELD)];
  return joined([...parts, { settings: [], rest }]);
}

function labelChanges(before: readonly string[], after: readonly string[]): Translation {
  const [old, now] = [before, after].map((texts) => readFlagValue('map text', texts) as Fields | undefined);
  if (now === undefined)
    return { settings: [], rest: [{ lines: flagLines('+', 'node-labels', after), reason: NO_FIELD }] };
  const { settings, rest } = fields(old, now, ['labels']);
  return { settings: settings.map((setting) => ({ ...setting, isOfMachine: true })), rest };
}

function joined(parts: readonly Translation[]): Translation {
  return { settings: parts.flatMap(({ settings }) => settings), rest: parts.flatMap(({ rest }) => rest) };
}

function configuration(path: SpecPath): Translator {
  return (written, current) => fields(parse(written), parse(current), path);
}

/** Maps are merged with quorate's own, so only the fields that differ count. */
function fields(before: unknown, after: unknown, path: SpecPath): Translation {
  if (!isMap(after)) throw new TypeError('not a map');
  const known = isMap(before) ? before : {};
  const removed = Object.keys(known).filter((name) => !(name in after));
  const parts = Object.entries(after).map(([name, value]): Translation => {
    const [former, place] = [known[name], [...path, name]];
    if (isDeepStrictEqual(former, value)) return { settings: [], rest: [] };
    return isMap(former) && isMap(value)
      ? fields(former, value, place)
      : { settings: [{ path: place, value }], rest: [] };
  });
  const gone = removed.map((name) => `- ${writeYaml({ [name]: known[name] }, { flow: true }).trim()}`);
  return joined([...parts, { settings: [], rest: gone.length === 0 ? [] : [{ lines: gone, reason: NOT_REMOVED }] }]);
}

/** The plugins that differ. Those that quorate configures itself need no place in cluster.yaml. */
function admission(written: string, current: string): Translation {
  const pluginsOf = (text: string) => ((parse(text) as Fields).plugins ?? []) as readonly { readonly name: string }[];
  const [before, after] = [pluginsOf(written), pluginsOf(current)];
  const changed = after.filter((plugin) => !before.some((former) => isDeepStrictEqual(former, plugin)));
  const gone = before.filter(({ name }) => !after.some((plugin) => plugin.name === name));
  return {
    settings: changed.length === 0 ? [] : [{ path: ['apiServer', 'admission', 'plugins'], value: changed }],
    rest: gone.length === 0 ? [] : [{ lines: gone.map(({ name }) => `- name: ${name}`), reason: NOT_REMOVED }],
  };
}

function whole(current: string, path: SpecPath): Translation {
  const { apiVersion: _version, kind: _kind, ...value } = parse(current) as Fields;
  return { settings: [{ path, value }], rest: [] };
}

/** Values by name. */
export type ParsedFlags = ReadonlyMap<string, readonly string[]>;

/** Parses `--a=b`, `--a b`, and `--a` for true. If a single-value flag is repeated, the last value wins. */
export function parseFlags(words: readonly unknown[], component: string): ParsedFlags {
  const flags = new Map<string, readonly string[]>();
  const texts = words.map(String);
  for (let index = 0; index < texts.length; index++) {
    const [word = '', next] = texts.slice(index, index + 2);
    const [, written = word, own] = /^--?([^=]+)(?:=([\s\S]*))?$/.exec(word) ?? [];
    const takesNext = own === undefined && word.startsWith('-') && next !== undefined && !/^--?[a-z]/.test(next);
    if (takesNext) index += 1;
    const [name, value] = [written.replaceAll('_', '-'), own ?? (takesNext ? next : 'true')];
    const { kind = 'any' } = findEntry(UPSTREAM.flags[component], name, NEWEST_MINOR);
    flags.set(name, kind === 'list' || kind === 'any' ? [...(flags.get(name) ?? []), value] : [value]);
  }
  return flags;
}

/** As systemd splits a command line: quotes keep spaces, and a backslash continues the line. */
export function splitCommandLine(line: string): readonly string[] {
  const words = line.replace(/\\\r?\n/g, ' ').match(/(?:"[^"]*"|'[^']*'|\S)+/g) ?? [];
  return words.map((word) => word.replace(/"([^"]*)"|'([^']*)'/g, '$1$2'));
}

/** `+ --a=b` for each value. */
export function flagLines(sign: '+' | '-', name: string, values: readonly string[]): readonly string[] {
  return values.map((value) => `${sign} --${name}=${value}`);
}
