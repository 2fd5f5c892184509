// Control plane components that do not run, or not as their manifests say.

import { ifPresent } from '../../../core/reading.ts';
import { STATIC_PODS } from '../../../machines/log.ts';
import { pathsOf } from '../../../node/catalogue.ts';
import { staticPods } from '../../../node/control-plane/static-pods.ts';
import type { MachineFacts } from '../../../node/facts/facts.ts';
import { isOurs } from '../../../spec/owners.ts';
import { controlPlanes } from '../../../spec/types.ts';
import { inspectWith, type NextStep, onMachine } from '../../advice/next-step.ts';
import { restartComponent } from '../../advice/restart.ts';
import { type Condition, ok, requireAllMachines } from '../../findings/condition.ts';
import { broken, type SituationRule } from '../../findings/finding.ts';
import {
  alteredFiles,
  describeAltered,
  type MachineFinding,
  type MachineInput,
  onEachMachine,
  RESTORE_FILES,
} from '../../findings/machine.ts';
import type { ConditionId } from '../../findings/needs.ts';
import { hasJustStarted, isRecent } from '../../findings/starting.ts';
import { clusterView } from '../../view/view.ts';
import { missingPki } from './credentials.ts';

type StaticPod = (typeof STATIC_PODS)[number];

export function manifestCopies({ layout }: MachineFacts): readonly string[] {
  return STATIC_PODS.flatMap((pod) => layout.components[pod]?.copies ?? []);
}

/** The kubelet restarts a pod when one of its manifests goes. */
export function moveCopies(machine: string, pod: StaticPod): NextStep {
  return restartComponent(machine, pod, 'moves the copy to /root, and restarts the pod from the real manifest');
}

const manifestOf = ({ layout }: MachineFacts, pod: StaticPod): string =>
  layout.components[pod]?.manifest ?? `${layout.manifestsDir}/${pod}.yaml`;

export const manifestsInEffect: Condition = {
  id: 'manifests',
  title: 'static pods run as their manifests say',
  isReportedOnly: true,
  find: (spec, observed) =>
    overriddenManifests(spec, observed).map((one) => ({ ...one, detail: `${one.title}: ${one.found.join('; ')}` })),
  summarize: (spec, observed) => requireAllMachines(controlPlanes(spec), observed, ok('on every control plane')),
};

const overriddenManifests: SituationRule = onEachMachine((input) =>
  STATIC_PODS.flatMap((pod): MachineFinding[] => {
    const { spec, observed, machine, facts } = input;
    const { copies = [], differingFlags = [] } = facts.layout.components[pod] ?? {};
    const manifest = manifestOf(facts, pod);
    const differs =
      differingFlags.length === 0 ? [] : [`the process differs from ${manifest} in ${differingFlags.join(', ')}`];
    const { breaks, subject } = effectOfPod(pod);
    const covers = isRunning(facts, pod) ? [] : broken(breaks, [machine.name], subject);
    const about = {
      isBelowEtcd: true,
      layer: 'static-pods',
      isContained: isRunning(facts, pod),
      fails: 'manifests',
      covers,
    } as const;
    // In an adopted cluster, a copy that does no harm yet is a note.
    if (copies.length > 0 && (isOurs(spec, 'control-plane') || differs.length > 0 || !isRunning(facts, pod))) {
      const found = copies.map((path) => `the kubelet also reads ${path}, and runs only one of the files`);
      return [
        {
          ...about,
          title: `${pod} has a second manifest on ${machine.name}`,
          found: [...found, ...differs],
          ...moveCopies(machine.name, pod),
        },
      ];
    }
    if (differs.length === 0 || isBeingReplaced(input) || hasJustStarted(observed, machine.name)) return [];
    return [
      {
        ...about,
        title: `${pod} does not run as its manifest says on ${machine.name}`,
        found: differs,
        ...restartComponent(machine.name, pod, 'makes the kubelet read the manifest again, and restarts the pod'),
      },
    ];
  }),
);

/** What fails without the pod. */
export function effectOfPod(pod: StaticPod): { readonly breaks: ConditionId; readonly subject?: string } {
  if (pod === 'etcd') return { breaks: 'etcd-members' };
  return pod === 'kube-apiserver' ? { breaks: 'api-servers' } : { breaks: 'control-plane-pods', subject: pod };
}

function isBeingReplaced({ observed, facts }: MachineInput): boolean {
  return (
    isRecent(observed, facts.manifestsChangedMs) ||
    STATIC_PODS.some((pod) => isRecent(observed, facts.files[manifestOf(facts, pod)]?.mtimeMs))
  );
}

function isRunning({ running, startedMs }: MachineFacts, pod: StaticPod): boolean {
  return running.includes(pod) || startedMs?.[pod] !== undefined;
}

export const brokenPods = (pods: readonly StaticPod[]): SituationRule =>
  onEachMachine((input) =>
    pods.flatMap((pod): MachineFinding[] => {
      const {
        spec,
        observed,
        machine: { name, role },
        facts,
      } = input;
      const symptom = role === 'control-plane' ? symptomOf(input, pod) : undefined;
      if (symptom === undefined) return [];
      const damage = damageOf(input, pod);
      const isStarting =
        hasJustStarted(observed, name) || facts.units['kubelet.service']?.isQueued || isBeingReplaced(input);
      // The rules for members explain etcd, and the API server of a member without a vote.
      const isVoter = ['running', 'start'].includes(clusterView(spec, observed).machine(name).stage);
      const waitsForEtcd = pod === 'etcd' || !isVoter;
      if (damage.length === 0 && (isStarting || waitsForEtcd)) return [];
      const hasManifest = manifestOf(facts, pod) in facts.files;
      const show = hasManifest
        ? inspectWith(`quorate machine logs ${name} --component ${pod}`, 'shows its log')
        : inspectWith(
            onMachine(name, 'ls', '-la', facts.layout.manifestsDir),
            `shows the manifests; that of ${pod} is missing`,
          );
      return [
        {
          layer: 'static-pods',
          isContained: pod !== 'etcd' && pod !== 'kube-apiserver',
          title: `${pod} is down on ${name}`,
          found: [symptom, ...damage],
          ...effectOfPod(pod),
          ...(pod === 'etcd' && { isBelowEtcd: true }),
          ...(hasManifest && { log: { pod } }),
          ...(damage.length > 0 ? RESTORE_FILES : show),
        },
      ];
    }),
  );

function symptomOf({ spec, observed, machine: { name }, facts }: MachineInput, pod: StaticPod): string | undefined {
  if (pod === 'etcd') {
    const { member } = clusterView(spec, observed).machine(name);
    return facts.hasEtcdData && member?.status === undefined ? 'the member does not respond' : undefined;
  }
  const mirror = ifPresent(observed.kube)?.staticPods[`${pod}-${name}`];
  if (pod === 'kube-apiserver') {
    const probe = observed.apiServers.find(({ machine }) => machine === name);
    return probe === undefined || probe.ready || probe.status === 403 ? undefined : `/readyz: ${probe.detail}`;
  }
  if (mirror === undefined) return isRunning(facts, pod) ? undefined : 'it has no process';
  // A leader exits once when it loses its API server.
  if (mirror.ready || isRecent(observed, mirror.unreadySinceMs)) return undefined;
  return `its pod is not ready${mirror.waiting === undefined ? '' : `: ${mirror.waiting}`}`;
}

/** The manifest, and the files that its flags name. */
function damageOf(input: MachineInput, pod: StaticPod): readonly string[] {
  const { facts } = input;
  const named = [...(facts.layout.components[pod]?.flags.values() ?? [])].flat();
  const isNeeded = (path: string) => path === `${facts.layout.manifestsDir}/${pod}.yaml` || named.includes(path);
  return [
    ...alteredFiles(facts, pathsOf(staticPods))
      .filter(isNeeded)
      .map((path) => describeAltered(facts, path)),
    ...missingPki(input)
      .filter(isNeeded)
      .map((path) => `${path} is missing or unreadable`),
  ];
}
