// Links that flap or lose packets.

import { CARRIER_WINDOW_SECONDS, FLAPPING_LOSSES } from '../../../node/facts/hardware-report.ts';
import type { Situation, SituationRule } from '../../findings/finding.ts';
import type { PingResult } from '../../machines/links.ts';
import type { Observation } from '../../observed.ts';
import { CHECK_SWITCH, takeOutOfService } from './advice.ts';

type LinkFault = Pick<Situation, 'title' | 'found'>;

/** A full queue drops one run of packets. A bad link drops them here and there. */
const isLossy = ({ gaps }: PingResult): boolean => gaps >= 3;

export const faultyLinks: SituationRule = (spec, observed) =>
  spec.machines.flatMap((machine): readonly Situation[] => {
    const { name } = machine;
    const flaps = flapping(observed, name);
    const fault = flaps ?? packetLoss(observed, name);
    if (fault === undefined) return [];
    const isShared = flaps && spec.machines.some((other) => other !== machine && flapping(observed, other.name));
    const step = isShared ? CHECK_SWITCH : takeOutOfService(spec, observed, machine, flaps ? 'flapping' : 'lossy');
    return [{ id: 'link-faulty', where: name, ...fault, layer: 'host', breaks: 'machines', ...step }];
  });

function flapping({ machines }: Observation, name: string): LinkFault | undefined {
  const losses = (machines[name]?.facts ?? machines[name])?.carrierLosses ?? 0;
  if (losses < FLAPPING_LOSSES) return undefined;
  return {
    title: `the link of ${name} flaps: it went down ${losses} times within ${CARRIER_WINDOW_SECONDS / 60} minutes`,
    found: ['its network interface keeps losing the carrier'],
  };
}

/** A witness counts only if it reaches another machine without loss. Otherwise its own link may be the bad one. */
function packetLoss({ pings = [] }: Observation, name: string): LinkFault | undefined {
  const sound = new Set(pings.filter(({ lost }) => lost === 0).map(({ from }) => from));
  const results = pings.filter(({ from, to }) => to === name && sound.has(from));
  if (results.length < 2 || !results.every(isLossy)) return undefined;
  const total = (field: 'sent' | 'lost') => results.reduce((sum, result) => sum + result[field], 0);
  const percent = Math.round((100 * total('lost')) / total('sent'));
  return {
    title: `the link of ${name} loses packets: ${percent} % of pings get no reply`,
    found: [
      ...results.map(({ from, sent, lost }) => `${from} lost ${lost} of ${sent} pings to ${name}`),
      'they reach other machines without loss',
    ],
  };
}
