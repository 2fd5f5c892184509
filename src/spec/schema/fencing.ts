// spec.fencing, and the field of the same name in each machine.
import * as z from 'zod';
import { fieldDocs, optionMap, patternString, text } from './field.ts';
import { duration } from './maintenance.ts';

const agent = () => patternString(/^fence_[a-z0-9_]+$/, 'is not the name of a fence agent, such as fence_ipmilan');

const unhealthy = z.strictObject({
  diskStalled: fieldDocs(
    duration().optional(),
    'Its disk has taken no write for this long, at least 1m. A full or slow disk does not count, and a frozen one gets at least 5m.',
    '1m',
  ),
  notReady: fieldDocs(
    duration().optional(),
    'Its Node has been NotReady for this long, at least 1m. A clean reboot comes first.',
    '5m',
  ),
});

export const fencing = fieldDocs(
  z
    .strictObject({
      expectWatcher: fieldDocs(
        z.boolean().optional(),
        'quorate node fence --watch should always run: status and alerts report its absence, and the nodes that it cannot fence. Default: false.',
        true,
      ),
      bootTime: fieldDocs(
        duration().optional(),
        'How long the watcher waits for a machine to become Ready, after a restart or a power cut. Default: 15m.',
        '20m',
      ),
      unhealthy: fieldDocs(
        unhealthy.optional(),
        'When the watcher also restarts a machine that answers, unless another machine has a fault too. A fault that it omits restarts nothing, so {} means never. Default: diskStalled 1m and notReady 5m.',
        { diskStalled: '1m', notReady: '5m' },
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
      options: fieldDocs(optionMap().optional(), 'Parameters of the agent that all devices share.', {
        username: 'admin',
        lanplus: true,
      }),
    })
    .optional(),
  'How quorate node fence switches machines off and on. Agents, options and password files are not copied to machines and backups. See docs/guides/fence.md.',
  { expectWatcher: true },
  { adopted: 'allowed', rke2: { instead: "medik8s' Fence Agents Remediation" } },
);

const device = () => ({
  agent: fieldDocs(
    agent().optional(),
    'Default: spec.fencing.agent. A device with another agent inherits no options and no password.',
    'fence_redfish',
  ),
  passwordFile: fieldDocs(text().optional(), 'Default: spec.fencing.passwordFile.', '~/.bmc-password'),
  options: fieldDocs(optionMap(), 'Parameters of the agent, in addition to spec.fencing.options.', {
    ip: '192.0.2.112',
  }),
});

const fallback = fieldDocs(
  z.strictObject(device()).optional(),
  'A second device, such as a PDU, for when the first fails. It must cut every power supply of the machine.',
  { agent: 'fence_apc', options: { ip: '192.0.2.100', plug: 4 } },
);

export const machineFencing = fieldDocs(
  z.strictObject({ ...device(), fallback }).optional(),
  'The fence device of this machine, such as its BMC.',
  { agent: 'fence_ipmilan', options: { ip: '192.0.2.112' } },
  { adopted: 'allowed', rke2: 'combined', isExported: false },
);
