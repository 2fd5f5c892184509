// Every command, in the order of the help. A command is one module, read from top to bottom:
//   `command`    its help, arguments and options; its name and summary are in the list below
//   a function   does the work and returns data, without a terminal; tests call it
//   `run`        calls that function with what the user typed, and says how the result is printed
// No command imports another: shared work is in ../operations/, and shared drawing in ../screens/.
// A command group is a folder, whose index.ts lists them as this file does (etcd/index.ts).
// A module is loaded only when its command is called or its help is shown, so it imports all it needs statically.
import type { CommandNode } from '../command.ts';
import { artifacts } from './artifacts/index.ts';
import { backup } from './backup/index.ts';
import { certs } from './certs/index.ts';
import { drill } from './drill/index.ts';
import { endpoint } from './endpoint/index.ts';
import { etcd } from './etcd/index.ts';
import { hubble } from './hubble/index.ts';
import { imports } from './import/index.ts';
import { lab } from './lab/index.ts';
import { machine } from './machine/index.ts';
import { monitoring } from './monitoring/index.ts';
import { node } from './node/index.ts';
import { render } from './render/index.ts';
import { runs } from './runs/index.ts';
import { security } from './security/index.ts';
import { token } from './token/index.ts';
import { volume } from './volume/index.ts';

/** Headings of the help, with the commands below each. */
export const COMMANDS: Readonly<Record<string, readonly CommandNode[]>> = {
  'Prepare:': [
    { name: 'init', summary: 'write a cluster.yaml, for your hosts or for this one', load: () => import('./init.ts') },
    { name: 'validate', summary: 'report every problem of a cluster file', load: () => import('./validate.ts') },
    {
      name: 'doctor',
      summary: 'run preflight checks on this host and the machines',
      load: () => import('./doctor.ts'),
    },
    artifacts,
    render,
  ],
  'Build and change:': [
    { name: 'up', summary: 'build the cluster, or update it to match its file', load: () => import('./up.ts') },
    { name: 'plan', summary: 'show what up would do, and change nothing', load: () => import('./plan.ts') },
    { name: 'apply', summary: 'like up, but requires -f FILE', load: () => import('./apply.ts') },
    { name: 'adopt', summary: 'operate a running kubeadm cluster with quorate', load: () => import('./adopt.ts') },
    imports,
    { name: 'upgrade', summary: 'upgrade Kubernetes, or roll back', load: () => import('./upgrade.ts') },
    { name: 'reset', summary: 'remove a machine from the cluster, and clean it', load: () => import('./reset.ts') },
    { name: 'release', summary: 'remove quorate from an adopted cluster', load: () => import('./release.ts') },
    { name: 'down', summary: 'destroy a cluster with its data', load: () => import('./down.ts') },
  ],
  'Look:': [
    { name: 'status', summary: 'show the whole cluster on one screen', load: () => import('./status.ts') },
    { name: 'dashboard', summary: 'show the cluster in a browser, live', load: () => import('./dashboard.ts') },
    { name: 'health', summary: 'check the conditions of a healthy cluster', load: () => import('./health.ts') },
    security,
    hubble,
    runs,
    monitoring,
    {
      name: 'support-bundle',
      summary: 'write an archive for a bug report, without secrets',
      load: () => import('./support-bundle.ts'),
    },
  ],
  'Use:': [
    {
      name: 'kubeconfig',
      summary: 'print the kubeconfig, merge it into yours, or give users access',
      load: () => import('./kubeconfig/print.ts'),
      commands: [
        {
          name: 'list',
          alias: 'ls',
          summary: 'list who has access, and until when',
          load: () => import('./kubeconfig/list.ts'),
        },
        { name: 'revoke', summary: "revoke users' access", load: () => import('./kubeconfig/revoke.ts') },
      ],
    },
    { name: 'kubectl', summary: 'run kubectl against the cluster', load: () => import('./kubectl.ts') },
  ],
  'Operate:': [machine, node, token, endpoint, etcd, backup, volume, certs],
  'Prove:': [
    {
      name: 'assess',
      summary: 'show what stops when a node or a zone fails, on any cluster',
      load: () => import('./assess.ts'),
    },
    drill,
  ],
  'Learn:': [lab],
  'Recover:': [
    {
      name: 'diagnose',
      summary: 'find out what has failed, and which command repairs it',
      load: () => import('./diagnose.ts'),
    },
    {
      name: 'recover',
      summary: 'repair a lost quorum or a split etcd',
      description:
        'Repairs etcd when it cannot recover by itself. Both commands can lose writes. Run quorate diagnose first: it names the command that fits, with its arguments.',
      examples: [
        ['quorate diagnose', 'find out which repair is needed'],
        ['quorate recover quorum --survivor cp1 --lost cp2,cp3', 'when two of three are permanently lost'],
      ],
      commands: [
        {
          name: 'quorum',
          summary: 'rebuild a lost etcd quorum from a surviving member',
          load: () => import('./recover/quorum.ts'),
        },
        {
          name: 'split',
          summary: 'discard one side of a split etcd cluster',
          load: () => import('./recover/split.ts'),
        },
      ],
    },
    {
      name: 'restore',
      summary: 'rewind the whole cluster to a backup',
      load: () => import('./restore.ts'),
    },
  ],
  'Quorate itself:': [
    {
      name: 'version',
      summary: 'show the versions of quorate and of cluster components',
      load: () => import('./version.ts'),
    },
    {
      name: 'completion',
      summary: 'print the completion script for your shell',
      load: () => import('./completion.ts'),
    },
  ],
};
