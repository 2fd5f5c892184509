// spec.hostFiles, spec.hostSysctls and spec.hostModules.

import * as z from 'zod';
import { FILE_LIMITS } from '../../core/files/limits.ts';
import { fieldDocs, label, patternString, text } from './field.ts';
import { machine } from './machine.ts';
import { IN_PROVISIONING } from './notes.ts';

/** Scripts take lists of these paths, so they have no spaces or wildcards. */
const PATH = /^(\/\.?[\w@+=:,-][\w.@+=:,-]*){2,}$/;
const GUIDE = 'See docs/guides/host-settings.md.';

const selector = {
  roles: fieldDocs(z.array(z.enum(machine.shape.role.options)).optional(), 'Only machines of these roles.', ['worker']),
  machines: fieldDocs(z.array(label()).optional(), 'Only machines with these names.', ['cp1']),
  nodeSelector: fieldDocs(
    z.record(z.string(), z.string()).optional(),
    'Only machines with these labels in cluster.yaml. The zone counts as topology.kubernetes.io/zone.',
    { disk: 'ssd' },
  ),
};

const file = z.strictObject({
  path: fieldDocs(
    patternString(PATH, 'is not the absolute path of a file in a directory, without spaces, wildcards or ..'),
    'Path on the machine. Missing directories are created.',
    '/etc/multipath.conf',
  ),
  content: fieldDocs(z.string().optional(), 'The text of the file. Copies of cluster.yaml omit it.', 'defaults {}'),
  source: fieldDocs(
    text().optional(),
    `Instead of content: a file on the operator's host, relative to cluster.yaml. Text or binary, at most ${FILE_LIMITS.hostFile.mib} MiB.`,
    './files/multipath.conf',
  ),
  contentOmitted: fieldDocs(
    z.boolean().optional(),
    'Replaces content in the copies of cluster.yaml that quorate makes. Machines keep the content that they have.',
    true,
  ),
  mode: fieldDocs(
    patternString(/^0?[0-7]{3}$/, 'is not a mode of three octal digits').optional(),
    'Permissions, in octal and in quotes. Default: those of the file that it replaces, or 0600 for a new file.',
    '0644',
  ),
  owner: fieldDocs(
    patternString(/^\w[\w.-]*:\w[\w.-]*$/, 'is not USER:GROUP').optional(),
    'User and group, by name or ID. Default: those of the file that it replaces, or root:root for a new file.',
    'root:adm',
  ),
  ...selector,
});

const sysctls = z.strictObject({
  values: fieldDocs(
    z.record(z.string(), z.union([z.string(), z.number()], { error: 'is neither a number nor a string' })),
    'Values by key, as sysctl prints them.',
    { 'net.core.somaxconn': 8192 },
  ),
  ...selector,
});

const modules = z.strictObject({
  names: fieldDocs(
    z.array(patternString(/^\w[\w-]*$/, 'is not the name of a kernel module')),
    'Names of the modules. Their options belong in a file in /etc/modprobe.d.',
    ['iscsi_tcp'],
  ),
  ...selector,
});

export const hostSettings = {
  hostFiles: fieldDocs(
    z.array(file).optional(),
    `Files for all machines or for some. Removing an entry restores the file that was there before. ${GUIDE}`,
    [{ path: '/etc/multipath.conf', source: './files/multipath.conf' }],
    { adopted: { instead: 'write the files when you provision the machines' }, rke2: IN_PROVISIONING },
  ),
  hostSysctls: fieldDocs(
    z.array(sysctls).optional(),
    `Kernel settings, applied at once and at each boot. Removing a key restores its former value. ${GUIDE}`,
    [{ values: { 'net.core.somaxconn': 8192 } }],
    { adopted: { instead: 'write a file in /etc/sysctl.d on the machines' }, rke2: IN_PROVISIONING },
  ),
  hostModules: fieldDocs(
    z.array(modules).optional(),
    `Kernel modules, loaded at once and at each boot. Removing a name unloads nothing. ${GUIDE}`,
    [{ names: ['iscsi_tcp'] }],
    { adopted: { instead: 'write a file in /etc/modules-load.d on the machines' }, rke2: IN_PROVISIONING },
  ),
};
