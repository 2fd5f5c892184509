// What machines must share, and do not. Where a majority agrees, the command makes the odd one follow. Pure.

import { currentRotation } from '../../change/certificates/rotation-state.ts';
import { inspectWith, onMachine, repairWith, repairWithUp } from '../../cluster/advice/next-step.ts';
import type { Situation } from '../../cluster/findings/finding.ts';
import type { MachineInput } from '../../cluster/findings/machine.ts';
import { alteredFiles, machineInputs } from '../../cluster/findings/machine.ts';
import type { Observation } from '../../cluster/observed.ts';
import { groupBy } from '../../core/group-by.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import { abbreviateNames } from '../../core/text.ts';
import type { LayoutComponentName } from '../../node/facts/layout.ts';
import { ENCRYPTION_CONFIG_PATH, SHARED_PATHS } from '../../pki/names.ts';
import { isOurs } from '../../spec/owners.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { controlPlanes } from '../../spec/types.ts';
import { isSymptom } from '../advice/suspects.ts';
import type { Cause } from '../fold.ts';

/** A token, an object or a Service address is valid on one replica only if all have the same values. None is secret. */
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
  const [first, ...others] = [...groupBy(known, settingOf).values()].find((same) => 2 * same.length > voters) ?? [];
  const odd = known.filter((one) => one !== first && !others.includes(one));
  return first && odd.length > 0 ? { majority: [first, ...others], odd } : undefined;
}

const namesOf = (inputs: readonly MachineInput[]): string => abbreviateNames(inputs.map(({ machine }) => machine.name));

export function disagreements(
  spec: ClusterSpec,
  observed: Observation,
  situations: readonly Situation[],
): readonly Cause[] {
  const planes = machineInputs(spec, observed).filter(({ machine }) => machine.role === 'control-plane');
  const voters = controlPlanes(spec).length;
  const keys = isOurs(spec, 'pki') && currentRotation(spec, observed) === undefined ? oddKeys(planes, voters) : [];
  return [...keys, ...oddFlags(spec, planes, voters)].map((finding) => {
    const isOwn = (one: Situation) => isSymptom(one) && one.layer === 'static-pods' && one.machine === finding.machine;
    return {
      finding,
      symptoms: situations.filter(isOwn),
      replaces: situations.filter(({ refusal }) => refusal === 'PKI_CONFLICT' && keys.includes(finding)),
      precedes: (one) => isSymptom(one) || one.remedy !== undefined || one.needsUp === true,
    };
  });
}

function oddKeys(planes: readonly MachineInput[], voters: number): readonly Situation[] {
  const votes = SHARED_PATHS.flatMap((path) => {
    const vote = voteOn(planes, voters, ({ facts }) => facts.files[path]?.sha256);
    return vote ? { path, ...vote } : [];
  });
  const isServing = ({ observed, machine }: MachineInput) =>
    observed.apiServers.some((one) => one.machine === machine.name && one.ready);
  const source = planes.find((one) => isServing(one) && votes.every(({ majority }) => majority.includes(one)));
  return planes.flatMap((plane): Situation[] => {
    const { name } = plane.machine;
    const own = votes.filter(({ odd }) => odd.includes(plane));
    if (source === undefined || own[0] === undefined) return [];
    const paths = own.map(({ path }) => path);
    const send = onMachine(source.machine.name, 'tar', '-cC', '/', ...paths.map((path) => path.slice(1)));
    const receive = onMachine(name, 'tar', '-xC', '/', '--backup=numbered');
    const restart = onMachine(name, 'pkill', '-x', 'kube-apiserver|kube-controller', '--ns', '1', '--nslist', 'net');
    const caveat = paths.includes(ENCRYPTION_CONFIG_PATH)
      ? `. Secrets that ${name} has written with its own key need that copy`
      : '';
    return [
      {
        id: 'machines-disagree',
        machine: name,
        title: `${name} has other keys than ${namesOf(own[0].majority)}`,
        found: paths.map((path) => `${path} differs, and all control planes must share it`),
        explains: [],
        ...repairWith(
          `${send} | ${receive} && ${restart}`,
          `copies the files of the majority, and restarts what reads them. It keeps the others as FILE.~N~${caveat}`,
        ),
      },
    ];
  });
}

function oddFlags(spec: ClusterSpec, planes: readonly MachineInput[], voters: number): readonly Situation[] {
  return planes.flatMap((plane) =>
    Object.entries(SHARED_FLAGS).flatMap(([component, flags]): Situation[] => {
      const layoutOf = ({ facts }: MachineInput) => facts.layout.components[component as LayoutComponentName];
      const manifest = layoutOf(plane)?.manifest;
      // Replicas also differ while `up` changes one after the other.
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
          machine: name,
          title: `${component} on ${name} has other flags than its peers`,
          found: escapeControlCharacters(found),
          explains: [],
          ...step,
        },
      ];
    }),
  );
}
