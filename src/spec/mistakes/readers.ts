// Who gets the free-form parts of cluster.yaml, and so how their authors expect them to be read.
import { EXTRA_ARGS } from '../checks/components/flags.ts';
import { fieldOf, type SpecPath } from '../problem.ts';
import { CILIUM_UPSTREAM } from '../upstream/cilium.ts';
import { findEntry, NEWEST_MINOR, UPSTREAM } from '../upstream/table.ts';

export interface Reader {
  readonly name: string;
  /** Its own files are YAML 1.1, and users paste from them. */
  readonly hasOldYaml: boolean;
  /** It gets numbers as text, so their spelling matters. */
  readonly getsText: boolean;
}

const HELM: Reader = { name: 'Helm', hasOldYaml: true, getsText: false };
const KUBERNETES: Reader = { name: 'Kubernetes', hasOldYaml: true, getsText: false };
const PROGRAM: Reader = { name: 'the program', hasOldYaml: false, getsText: true };
/** Traefik and containerd do not take `yes` for true. */
const STRICT_PROGRAM: Reader = { ...KUBERNETES, getsText: true };

/** Every map of the schema whose values have no single type. */
export const FREE_FORM: Readonly<Record<string, Reader>> = {
  'spec.addons[].values': HELM,
  'spec.apiServer.admission': KUBERNETES,
  'spec.apiServer.auditPolicy': KUBERNETES,
  'spec.apiServer.authentication': KUBERNETES,
  'spec.kubelet': KUBERNETES,
  'spec.kubeProxy': KUBERNETES,
  'spec.machines[].kubelet': KUBERNETES,
  'spec.scheduler.configuration': KUBERNETES,
  'spec.apiServer.extraArgs': PROGRAM,
  'spec.controllerManager.extraArgs': PROGRAM,
  'spec.etcd.extraArgs': PROGRAM,
  'spec.scheduler.extraArgs': PROGRAM,
  'spec.networking.cilium.extraConfig': PROGRAM,
  'spec.hostSysctls[].values': PROGRAM,
  'spec.fencing.options': PROGRAM,
  'spec.machines[].fencing.options': PROGRAM,
  'spec.machines[].fencing.fallback.options': PROGRAM,
  'spec.containerd.runtimes.*.options': STRICT_PROGRAM,
  'spec.traefik.extraArgs': STRICT_PROGRAM,
};

const MAPS = Object.entries(FREE_FORM).map(([field, reader]) => ({ ...fieldOf(field), field, reader }));

/** Undefined outside the free-form maps: the schema has a type for every other value. */
export function readerOf(path: SpecPath): Reader | undefined {
  const map = MAPS.find(({ contains }) => contains(path));
  if (map === undefined) return undefined;
  return isNumericFlag(map.field, String(path[map.depth])) ? KUBERNETES : map.reader;
}

export const isChartValue = (path: SpecPath): boolean => readerOf(path) === HELM;

/** To these, 0.50 is 0.5. */
function isNumericFlag(field: string, name: string): boolean {
  const [component] = Object.entries(EXTRA_ARGS).find(([, path]) => path.join('.') === field) ?? [];
  const ofCilium = field.endsWith('extraConfig') ? CILIUM_UPSTREAM.settings[name] : undefined;
  const kind = component === undefined ? ofCilium : findEntry(UPSTREAM.flags[component], name, NEWEST_MINOR).kind;
  return kind === 'int' || kind === 'uint' || kind === 'float';
}
