// Finds keys and flags in which a control plane differs from the majority of its peers. Pure.

import { keySource, outvotedKeys } from '../../change/certificates/outvoted-keys.ts';
import { ifManaged } from '../../cluster/advice/advice.ts';
import { inspectWith, onMachine, repairWithUp } from '../../cluster/advice/next-step.ts';
import type { Situation } from '../../cluster/findings/finding.ts';
import type { MachineInput } from '../../cluster/findings/machine.ts';
import { alteredFiles, machineInputs } from '../../cluster/findings/machine.ts';
import { machineOf } from '../../cluster/findings/where.ts';
import type { Observation } from '../../cluster/observed.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import { abbreviateNames } from '../../core/text.ts';
import type { LayoutComponentName } from '../../node/facts/layout.ts';
import { isOurs } from '../../spec/owners.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { controlPlanes } from '../../spec/types.ts';
import { isSymptom } from '../advice/suspects.ts';
import type { Cause } from '../fold.ts';

/** If these differ, one replica rejects tokens, objects or addresses that the others accept. No value is secret. */
const SHARED_FLAGS: Readonly<Partial<Record<LayoutComponentName, readonly string[]>>> = {
  'kube-apiserver': [
    'api-audiences',
    'authorization-mode',
    'client-ca-file',
    'disable-admission-plugins',
    'enable-admission-plugins',
    'enable-bootstrap-token-auth',
    'encryption-provider-config',
    'etcd-prefix',
    'feature-gates',
    'oidc-client-id',
    'oidc-issuer-url',
    'requestheader-allowed-names',
    'runtime-config',
    'service-account-issuer',
    'service-account-key-file',
    'service-account-signing-key-file',
    'service-cluster-ip-range',
    'service-node-port-range',
  ],
  'kube-controller-manager': [
    'allocate-node-cidrs',
    'cluster-cidr',
    'cluster-signing-cert-file',
    'controllers',
    'leader-elect',
    'node-cidr-mask-size',
    'root-ca-file',
    'service-account-private-key-file',
    'service-cluster-ip-range',
  ],
  'kube-scheduler': ['leader-elect'],
};

interface Vote {
  readonly majority: readonly [MachineInput, ...MachineInput[]];
  readonly odd: readonly MachineInput[];
}

/** `voters`: all machines that should have the value, also those that were not read. */
function voteOn(
  inputs: readonly MachineInput[],
  voters: number,
  settingOf: (input: MachineInput) => string | undefined,
): Vote | undefined {
  const known = inputs.filter((one) => settingOf(one) !== undefined);
  const [first, ...others] = [...Map.groupBy(known, settingOf).values()].find((same) => 2 * same.length > voters) ?? [];
  const odd = known.filter((one) => one !== first && !others.includes(one));
  return first && odd.length > 0 ? { majority: [first, ...others], odd } : undefined;
}

const namesOf = (inputs: readonly Pick<MachineInput, 'machine'>[]): string =>
  abbreviateNames(inputs.map(({ machine }) => machine.name));

export function disagreements(
  spec: ClusterSpec,
  observed: Observation,
  situations: readonly Situation[],
): readonly Cause[] {
  const planes = machineInputs(spec, observed).filter(({ machine }) => machine.role === 'control-plane');
  const voters = controlPlanes(spec).length;
  const keys = oddKeys(spec, observed);
  return [...keys, ...oddFlags(spec, planes, voters)].map((finding) => {
    const isOwn = (one: Situation) =>
      isSymptom(one) && one.layer === 'static-pods' && machineOf(one) === machineOf(finding);
    return {
      finding,
      symptoms: situations.filter(isOwn),
      replaces: situations.filter(({ refusal }) => refusal === 'PKI_CONFLICT' && keys.includes(finding)),
      precedes: (one) => isSymptom(one) || one.remedy !== undefined || one.needsUp === true,
    };
  });
}

function oddKeys(spec: ClusterSpec, observed: Observation): readonly Situation[] {
  return outvotedKeys(spec, observed)
    .filter((odd) => keySource(observed, odd))
    .map(({ machine: { name }, paths, majority }) => ({
      id: 'machines-disagree',
      where: name,
      title: `${name} has other keys than ${namesOf(majority)}`,
      found: paths.map((path) => `${path} differs, and all control planes must share it`),
      ...ifManaged(
        spec,
        'control-plane',
        repairWithUp("copies the majority's files, keeps the others beside them, and restarts what reads them"),
      ),
    }));
}

function oddFlags(spec: ClusterSpec, planes: readonly MachineInput[], voters: number): readonly Situation[] {
  return planes.flatMap((plane) =>
    Object.entries(SHARED_FLAGS).flatMap(([component, flags]): Situation[] => {
      const layoutOf = ({ facts }: MachineInput) => facts.layout.components[component as LayoutComponentName];
      const manifest = layoutOf(plane)?.manifest;
      // Replicas also differ during a rolling change, so only a manifest that was edited by hand counts.
      if (
        manifest === undefined ||
        (isOurs(spec, 'control-plane') && alteredFiles(plane.facts, [manifest]).length === 0)
      )
        return [];
      const found = flags.flatMap((flag) => {
        const settingOf = (one: MachineInput) =>
          layoutOf(one) &&
          (layoutOf(one)
            ?.flags.get(flag)
            ?.flatMap((value) => value.split(','))
            .sort()
            .join() ??
            'not set');
        const vote = voteOn(planes, voters, settingOf);
        return vote?.odd.includes(plane)
          ? `--${flag} is ${settingOf(plane)} here, and ${settingOf(vote.majority[0])} on ${namesOf(vote.majority)}`
          : [];
      });
      if (found.length === 0) return [];
      const { name } = plane.machine;
      const step = isOurs(spec, 'control-plane')
        ? repairWithUp(
            `restores ${manifest}, which was changed by hand; to keep the change for all: quorate import settings`,
          )
        : inspectWith(onMachine(name, 'cat', manifest), 'shows the manifest; give it the values of the others');
      return [
        {
          id: 'machines-disagree',
          where: name,
          title: `${component} on ${name} has other flags than its peers`,
          found: escapeControlCharacters(found),
          ...step,
        },
      ];
    }),
  );
}
