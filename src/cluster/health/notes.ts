// What `health` and `status` mention although no condition fails.

import { groupBy } from '../../core/group-by.ts';
import { ifPresent } from '../../core/reading.ts';
import { abbreviateNames } from '../../core/text.ts';
import { recordError } from '../../node/cluster-record.ts';
import { isRetryUnsupported, RETRY_UNIT } from '../../node/network/service-retry.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { UnavailableApi } from '../addons/api-services.ts';
import { editNotes } from '../addons/edits/notes.ts';
import { onMachines } from '../advice/next-step.ts';
import { caNotes } from '../certificates/notes.ts';
import { meshNotes } from '../cilium/mesh/notes.ts';
import { showJournal } from '../findings/machine.ts';
import { type Note, policyNotes } from '../findings/notes.ts';
import { stageNotes } from '../findings/upgrade-stage.ts';
import { COMPONENT_LEASES } from '../kube/elections.ts';
import { hostClockProblem } from '../machines/clocks.ts';
import { foreignHolder } from '../observe/lease-holders.ts';
import type { Observation } from '../observed.ts';
import { componentStates } from '../view/pinnable-versions.ts';
import { openVolumeNotes } from '../volumes/open-directories.ts';
import { unservedApplicationNotes } from './addon-checks.ts';
import { diagnosisFor } from './diagnosis.ts';
import { shutdownNotes } from './machines/graceful-shutdown.ts';
import { jobNotes, removedBackupNotes } from './machines/jobs.ts';
import { maintenanceNotes } from './machines/maintenance.ts';
import { type BootRisk, bootRisks } from './machines/next-boot.ts';

export function healthNotes(spec: ClusterSpec, observed: Observation): readonly Note[] {
  return [
    ...diagnosisFor(spec).healthNotes(spec, observed),
    ...recordNotes(observed),
    ...stageNotes(observed),
    ...maintenanceNotes(spec, observed),
    ...clockNotes(observed),
    ...leaseNotes(spec, observed),
    ...caNotes(spec, observed),
    ...unservedApplicationNotes(observed),
    ...apiNotes(observed),
    ...editNotes(observed),
    ...admissionNotes(observed),
    ...bootNotes(spec, observed),
    ...shutdownNotes(spec, observed),
    ...policyNotes(observed),
    ...openVolumeNotes(observed),
    ...meshNotes(spec, observed),
    ...retryNotes(spec, observed),
    ...patchNotes(spec, observed),
    ...jobNotes(observed),
    ...removedBackupNotes(spec, observed),
  ];
}

function recordNotes({ kube, stored }: Observation): readonly Note[] {
  const unreadable = (ifPresent(kube) ?? stored)?.unreadableRecord;
  if (unreadable === undefined) return [];
  const [text, more] = [recordError(unreadable).message, 'docs/guides/teams.md#the-cluster-record'];
  return [{ id: 'record-unreadable', text, fix: 'quorate plan', fixKind: 'inspect', more }];
}

/** A stopped run, or a machine that was down during it, leaves a fix half applied. */
function patchNotes(spec: ClusterSpec, observed: Observation): readonly Note[] {
  return (spec.versions ? componentStates(spec, observed) : []).flatMap(({ name, wanted, machines }) => {
    const others = machines.flatMap((machine) => (machine.version === wanted ? [] : machine.name));
    if (spec.versions?.[name] !== wanted || others.length === 0) return [];
    const text = `${abbreviateNames(others)}: ${name} is not at ${wanted}, which cluster.yaml asks for`;
    return { id: 'pinned-version', text, fix: 'quorate up', more: 'docs/guides/upgrade-kubernetes.md' };
  });
}

function retryNotes(spec: ClusterSpec, { machines }: Observation): readonly Note[] {
  const names = spec.machines.flatMap((machine) => {
    const facts = machines[machine.name]?.facts;
    return facts && isRetryUnsupported(spec, machine, facts) ? machine.name : [];
  });
  if (names.length === 0) return [];
  const text = `${abbreviateNames(names)}: nft could not load the rules of ${RETRY_UNIT}, so connections to a dead node's pods fail until it is NotReady`;
  const { command: fix } = showJournal(names.join(','), RETRY_UNIT);
  return [{ id: 'service-retry', text, fix, fixKind: 'inspect', more: 'docs/guides/applications.md' }];
}

/** It may be meant to replace the cluster's own, so this is no failure while it renews the lease. */
function leaseNotes(spec: ClusterSpec, observed: Observation): readonly Note[] {
  return COMPONENT_LEASES.flatMap((name): Note[] => {
    const holder = foreignHolder(spec, observed, name);
    if (holder === undefined) return [];
    const text = `${holder} holds the Lease ${name}, so the cluster's own ${name} does nothing`;
    const fix = `quorate kubectl -n kube-system describe lease ${name}`;
    return [{ id: 'lease-taken', text, fix, fixKind: 'inspect', more: 'docs/runbooks/no-leader-elected.md' }];
  });
}

function clockNotes(observed: Observation): readonly Note[] {
  const text = hostClockProblem(observed);
  return text === undefined ? [] : [{ id: 'host-clock', text, more: 'docs/runbooks/clock-skew.md' }];
}

function admissionNotes({ inspection }: Observation): readonly Note[] {
  const why = inspection?.errors?.blockedWrites;
  if (why === undefined) return [];
  const text = `cannot check webhooks and admission policies: ${why}`;
  return [{ id: 'admission-unchecked', text, more: 'docs/runbooks/writes-blocked.md' }];
}

const API = { id: 'api-unavailable', more: 'docs/runbooks/api-unavailable.md' } as const;

export function apiNotes({ inspection }: Observation): readonly Note[] {
  const why = inspection?.errors?.unavailableApis;
  if (why !== undefined) return [{ ...API, text: `cannot check APIServices: ${why}` }];
  return (inspection?.unavailableApis ?? []).map((api) => ({
    ...API,
    text: `APIService ${api.name} is not available (${api.reason}): namespaces cannot be deleted`,
    fix: apiFix(api),
    ...(api.reason === 'ServiceNotFound' ? {} : { fixKind: 'inspect' }),
  }));
}

/** An APIService without its Service is a leftover of a removed add-on. */
export function apiFix({ name, reason, service, isOwn }: UnavailableApi): string {
  if (reason === 'ServiceNotFound') return isOwn ? 'quorate up' : `quorate kubectl delete apiservice ${name}`;
  return `quorate kubectl ${service ? `-n ${service.namespace} get pods -o wide` : `describe apiservice ${name}`}`;
}

/** Machines with the same risk share one note, and its command fixes them all. */
export function bootNotes(spec: ClusterSpec, { machines }: Observation): readonly Note[] {
  const found = spec.machines.flatMap((machine) => {
    const { facts, boot } = machines[machine.name] ?? {};
    if (facts === undefined || (facts.cluster ?? facts.adopted) === undefined || boot === undefined) return [];
    const risks: readonly BootRisk[] =
      boot === null ? [{ what: 'cannot check the boot configuration' }] : bootRisks({ spec, machine, facts, boot });
    return risks.map((risk) => ({ ...risk, name: machine.name }));
  });
  const namesOf = (some: Readonly<typeof found>) => [...new Set(some.map(({ name }) => name))];
  return [...groupBy(found, ({ what }) => what)].map(([what, risks]) => {
    // A line's number or a disk's name can differ between machines.
    const commands = [...groupBy(risks, ({ fix }) => JSON.stringify(fix)).values()].flatMap((same) => {
      const fix = same[0]?.fix ?? [];
      return typeof fix === 'string' ? fix : fix.length === 0 ? [] : onMachines(namesOf(same), ...fix);
    });
    const fixKind = risks[0]?.fixKind;
    return {
      id: 'next-boot',
      text: `${abbreviateNames(namesOf(risks))}: ${what}`,
      ...(commands.length > 0 && { fix: commands.join(' && ') }),
      ...(fixKind && { fixKind }),
      more: 'docs/runbooks/next-boot.md',
    };
  });
}
