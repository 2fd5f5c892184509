// spec.rollingUpdate and spec.powerOffCommand: how quorate takes machines out of service.
import * as z from 'zod';
import { DEFAULTS } from '../defaults.ts';
import { fieldDocs, text } from './field.ts';

const NOT_A_SHARE = 'is not a number of workers (1 or more) or a percentage ("1%" to "100%")';

const rollingUpdate = z.strictObject({
  maxUnavailable: fieldDocs(
    z.union([z.int().min(1), z.string().regex(/^([1-9]\d?|100)%$/, NOT_A_SHARE)], NOT_A_SHARE).optional(),
    'How many workers are changed or rebooted at the same time: a number, or a percentage of the workers, rounded down ' +
      `to at least one. Other machines change one at a time. Default: ${DEFAULTS.maxUnavailable}.`,
    '25%',
  ),
});

export const maintenance = {
  rollingUpdate: fieldDocs(rollingUpdate.optional(), 'The pace of upgrades, reboots and other rolling changes.', {
    maxUnavailable: 2,
  }),
  powerOffCommand: fieldDocs(
    z.array(text()).min(1).optional(),
    "A program on the operator's host and its arguments, for quorate node fence. It switches off the machine named in " +
      'QUORATE_MACHINE, and exits with 0 only once the machine is off. It is not copied to machines or backups. See docs/guides/fence.md.',
    ['./power-off.sh'],
  ),
};
