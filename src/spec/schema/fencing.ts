// spec.fencing, and the field of the same name in each machine.
import * as z from 'zod';
import { fieldDocs, patternString, text } from './field.ts';

const agent = () => patternString(/^fence_[a-z0-9_]+$/, 'is not the name of a fence agent, such as fence_ipmilan');
const options = () =>
  z.record(z.string(), z.union([z.string(), z.int(), z.boolean()], 'is not a text, a whole number, true or false'));

export const fencing = fieldDocs(
  z
    .strictObject({
      expectWatcher: fieldDocs(
        z.boolean().optional(),
        'quorate node fence --watch should always run: status and the alert FenceWatcherDown report its absence. Default: false.',
        true,
      ),
      agent: fieldDocs(
        agent().optional(),
        "The program of fence-agents on the operator's host, for machines that have the field fencing.",
        'fence_ipmilan',
      ),
      passwordFile: fieldDocs(
        text().optional(),
        "A file on the operator's host whose first line is the password of the devices.",
        '~/.bmc-password',
      ),
      options: fieldDocs(options().optional(), 'Parameters of the agent that all devices share.', {
        username: 'admin',
        lanplus: true,
      }),
    })
    .optional(),
  'How quorate node fence switches machines off and on. Only expectWatcher is copied to machines and backups. See docs/guides/fence.md.',
  { expectWatcher: true },
);

export const machineFencing = fieldDocs(
  z
    .strictObject({
      agent: fieldDocs(
        agent().optional(),
        'Default: spec.fencing.agent. A machine with another agent inherits no options and no password.',
        'fence_redfish',
      ),
      passwordFile: fieldDocs(text().optional(), 'Default: spec.fencing.passwordFile.', '~/.bmc-password'),
      options: fieldDocs(options(), 'Parameters of the agent, in addition to spec.fencing.options.', {
        ip: '192.0.2.112',
      }),
    })
    .optional(),
  'The fence device of this machine, such as its BMC.',
  { agent: 'fence_ipmilan', options: { ip: '192.0.2.112' } },
);
