// Rotations of CAs and keys.

import {
  mostAdvancedState,
  ROTATION_STATE_PATH,
  ROTATION_VERBS,
  type RotationKind,
  type RotationStage,
  stateOfDigest,
} from '../../../pki/rotation.ts';
import { repairWith } from '../../advice/next-step.ts';
import type { Operation } from './operation.ts';

const NAMES: Readonly<Record<RotationKind, string>> = {
  authorities: 'rotation of the CAs',
  'service-account': 'rotation of the service account key',
  encryption: 'rotation of the encryption key',
};

/** A CA rotation goes no further than the stage that it has begun: clients outside may need new kubeconfigs first. */
const FLAGS: Readonly<Record<RotationKind, Partial<Record<RotationStage, string>>>> = {
  authorities: { trust: '--until trust', reissue: '--until reissue', back: '--rollback', restore: '--rollback' },
  'service-account': { signed: '--finish', finish: '--finish', back: '--rollback', restore: '--rollback' },
  encryption: { restore: '--rollback' },
};

/** `--until` stops after the first two. The third lasts until the tokens of the old key have expired. */
const PAUSES: readonly RotationStage[] = ['trusted', 'reissued', 'signed'];

function rotation(kind: RotationKind): Operation {
  const command = `quorate ${ROTATION_VERBS[kind]}`;
  return {
    name: `a ${NAMES[kind]}`,
    verbs: [ROTATION_VERBS[kind]],
    mark: `\`${ROTATION_STATE_PATH}\``,
    finishedBy: `\`${command}\``,
    ...(kind !== 'encryption' && { includesUp: true }),
    blocks: { work: ['rotation'], code: 'ROTATION_UNFINISHED' },
    read: (_spec, { machines }) => {
      const marks = Object.values(machines).flatMap(({ name, facts }) => {
        const state = stateOfDigest(facts?.files[ROTATION_STATE_PATH]?.sha256);
        return state?.kind === kind ? [{ name, state }] : [];
      });
      const { stage } = mostAdvancedState(marks.map(({ state }) => state)) ?? {};
      if (stage === undefined) return [];
      const flag = FLAGS[kind][stage];
      return [
        {
          what: `the ${NAMES[kind]}`,
          found: [`${marks.map(({ name }) => name).join(', ')}: ${ROTATION_STATE_PATH} has the stage "${stage}"`],
          machines: [],
          ...(PAUSES.includes(stage) && { state: 'paused' }),
          ...repairWith(flag === undefined ? command : `${command} ${flag}`, 'continues where the rotation stopped'),
        },
      ];
    },
  };
}

export const ROTATIONS: readonly Operation[] = (['authorities', 'service-account', 'encryption'] as const).map(
  rotation,
);
