// Carries changes of a module's output `cluster_yaml` over to a cluster.yaml that people edit too. A comment in the
// file records the module's last settings, so that Terraform's changes can be told from theirs.
import { isDeepStrictEqual } from 'node:util';
import { type Edit, insertLines, parseYamlData, valueAt, withValues } from '../spec/yaml/edit.ts';
import { type Fields, isMap, ownValue } from '../spec/yaml/values.ts';

/** Who wins where both have changed a setting, or where the file has no record. */
export type Side = 'file' | 'terraform';

export interface SettingDifference {
  /** Machines are keyed by name: spec, machines, cp1, labels. */
  readonly path: readonly string[];
  /** Undefined: that side does not have the setting. */
  readonly file: unknown;
  readonly terraform: unknown;
}

export interface OpenDifference extends SettingDifference {
  /** Why no import writes it. Absent: the user can choose a side. */
  readonly manual?: string;
}

export interface SettingsMerge {
  readonly carried: readonly SettingDifference[];
  /** Not written. Each is found again until the file has Terraform's value, or the user has chosen a side. */
  readonly open: readonly OpenDifference[];
  /** The next record. */
  readonly record: unknown;
}

const RECORD_START = "# Terraform's settings at the last quorate import terraform: ";
const RECORD = new RegExp(`(?<=^ *${RECORD_START}).*`, 'm');
/** In a record: it is not known what the module had. */
const UNKNOWN = null;

const IMMUTABLE = 'a running cluster cannot change it';
const MANUAL: Readonly<Record<string, string>> = {
  'metadata.name': IMMUTABLE,
  'spec.applicationFailover': 'it changes when pods are evicted: docs/guides/applications.md',
  'spec.fips': IMMUTABLE,
  'spec.kubernetesVersion': 'quorate upgrade changes the version',
  'spec.loadBalancer.nodeLocal': 'it restarts every kubelet: docs/concepts/load-balancers.md',
  'spec.networking.cni': 'it replaces the pod network: docs/guides/pod-networks.md',
  'spec.networking.dnsDomain': IMMUTABLE,
  'spec.networking.podSubnet': IMMUTABLE,
  'spec.networking.serviceSubnet': IMMUTABLE,
  'spec.networking.vxlanPort': IMMUTABLE,
};
/** The only list whose entries are independent of each other. */
const NAMES = 'spec.certSANs';

export interface MergeOptions {
  readonly prefer?: Side | undefined;
  /** Machines that this import adds. What the record has of them is about earlier machines. */
  readonly added?: readonly string[];
}

/** `text` already has Terraform's machines. */
export function mergeSettings(
  text: string,
  moduleYaml: string,
  { prefer, added = [] }: MergeOptions = {},
): SettingsMerge {
  const carried: SettingDifference[] = [];
  const open: OpenDifference[] = [];
  /** Returns the next record of `path`. */
  const visit = (path: readonly string[], last: unknown, file: unknown, terraform: unknown): unknown => {
    if (isDeepStrictEqual(file, terraform) || isDeepStrictEqual(last, terraform)) return terraform;
    if (isSection(path, last, file, terraform)) {
      const keys = new Set([terraform, last].flatMap((side) => (isMap(side) ? Object.keys(side) : [])));
      const entries = [...keys].map((key) => {
        const [own, theirs] = [ownValue(file, [key]) ?? undefined, ownValue(terraform, [key]) ?? undefined];
        return [key, visit([...path, key], last === UNKNOWN ? UNKNOWN : ownValue(last, [key]), own, theirs)] as const;
      });
      const kept = entries.filter(([, value]) => value !== undefined);
      return kept.length === 0 && terraform === undefined ? undefined : Object.fromEntries(kept);
    }
    const isNames = path.join('.') === NAMES && Array.isArray(file) && Array.isArray(terraform);
    const wanted = isNames ? mergedNames(last, file, terraform) : terraform;
    if (isDeepStrictEqual(file, wanted)) return terraform;
    const manual = terraform === undefined ? 'the cluster may still need it' : MANUAL[path.join('.')];
    const isUntouched = last !== UNKNOWN && (isNames || isDeepStrictEqual(last, file));
    if (manual === undefined && (isUntouched || prefer === 'terraform'))
      carried.push({ path, file, terraform: wanted });
    else if (prefer !== 'file') {
      open.push({ path, file, terraform: wanted, ...(manual === undefined ? {} : { manual }) });
      return last;
    }
    return terraform;
  };
  const file = settingsOf(text);
  const known = Object.keys(ownValue(file, ['spec', 'machines']) ?? {});
  const last = recordIn(text);
  const record = visit(
    [],
    last
      ? withOnly(
          last,
          known.filter((name) => !added.includes(name)),
        )
      : UNKNOWN,
    file,
    withOnly(settingsOf(moduleYaml), known),
  );
  return { carried, open, record };
}

/** For a file that is made from the module's. */
export function withFirstRecord(text: string, moduleYaml: string): string {
  return withSettings(text, mergeSettings(text, moduleYaml, { prefer: 'file' }));
}

/** True if its fields are compared one by one. A new section is taken whole, unless it has a manual setting. */
function isSection(path: readonly string[], last: unknown, file: unknown, terraform: unknown): boolean {
  if (terraform === undefined) return isMap(file) && isMap(last) && !isDeepStrictEqual(file, last);
  const hasManual = Object.keys(MANUAL).some((name) => name.startsWith(`${path.join('.')}.`));
  return isMap(terraform) && (isMap(file) || (file === undefined && hasManual));
}

function mergedNames(last: unknown, file: readonly unknown[], terraform: readonly unknown[]): readonly unknown[] {
  const before: readonly unknown[] = Array.isArray(last) ? last : [];
  return [
    ...file.filter((name) => terraform.includes(name) || !before.includes(name)),
    ...terraform.filter((name) => !file.includes(name) && !before.includes(name)),
  ];
}

/** Without what the output `quorate` has: the endpoint, and where the machines are. */
function settingsOf(text: string): Fields {
  const data = parseYamlData(text);
  const { controlPlaneEndpoint: _endpoint, machines, ...spec } = fieldsOf(ownValue(data, ['spec']));
  const entries = (Array.isArray(machines) ? machines : []).map((machine) => {
    const { name, role: _role, zone: _zone, address: _address, providerID: _id, ssh, ...rest } = fieldsOf(machine);
    const { host: _host, user: _user, port: _port, ...login } = fieldsOf(ssh);
    return [name, { ...rest, ...(Object.keys(login).length === 0 ? {} : { ssh: login }) }];
  });
  return { metadata: fieldsOf(ownValue(data, ['metadata'])), spec: { ...spec, machines: Object.fromEntries(entries) } };
}

/** Leaves out machines that the file does not have, and those without settings. */
function withOnly(settings: Fields, names: readonly string[]): Fields {
  const { machines, ...spec } = fieldsOf(settings.spec);
  if (!isMap(machines)) return settings;
  const kept = Object.entries(machines).filter(([name, own]) => names.includes(name) && !isDeepStrictEqual(own, {}));
  return { ...settings, spec: { ...spec, machines: Object.fromEntries(kept) } };
}

const fieldsOf = (value: unknown): Fields => (isMap(value) ? value : {});

/** Undefined if the file has none, or a damaged one. */
export function recordIn(text: string): Fields | undefined {
  try {
    const record: unknown = JSON.parse(RECORD.exec(text)?.[0] ?? '');
    return isMap(record) ? record : undefined;
  } catch {
    return undefined;
  }
}

export function withSettings(text: string, { carried, record }: Omit<SettingsMerge, 'open'>): string {
  const edits = carried.flatMap((difference) => editsOf(text, difference));
  const changed = withValues(text, edits);
  if (isDeepStrictEqual(recordIn(changed), record)) return changed;
  const json = JSON.stringify(record);
  if (RECORD.test(changed)) return changed.replace(RECORD, () => json);
  return insertLines(changed, { at: changed.length, indent: '' }, `${RECORD_START}${json}`);
}

function editsOf(text: string, { path, terraform: value }: SettingDifference): readonly Edit[] {
  const [spec = '', machines = '', name, ...rest] = path;
  if (machines !== 'machines') return [{ path, value }];
  const listed = valueAt(text, [spec, machines]) as readonly Fields[];
  const at = [spec, machines, listed.findIndex((machine) => machine.name === name)];
  // `ssh` also has the fields of the output `quorate`.
  if (rest.join() !== 'ssh') return [{ path: [...at, ...rest], value }];
  return Object.entries(fieldsOf(value)).map(([field, one]) => ({ path: [...at, 'ssh', field], value: one }));
}
