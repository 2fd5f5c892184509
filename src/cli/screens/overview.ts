// What `quorate --help` prints: one screen, with the commands of the first week.
import type { Command } from 'commander';
import { examplesText } from '../command.ts';

const FIRST_WEEK: Readonly<Record<string, readonly string[]>> = {
  'Build a cluster:': ['init', 'doctor', 'plan', 'up', 'down'],
  'Use and operate it:': ['status', 'kubeconfig', 'machine', 'backup', 'upgrade'],
  'What is wrong?': ['diagnose'],
  'What if a machine fails?': ['assess', 'drill'],
  'Already have a kubeadm cluster?': ['adopt'],
};

const FIRST_STEPS = [
  ['quorate init --help', 'write a cluster.yaml for your own hosts'],
  ['quorate up', 'build it; without a cluster.yaml, a demo'],
  ['quorate machine kill cp1', 'power off a control plane of the demo'],
] as const;

export function overview(program: Command): string {
  const line = (name: string) =>
    `  ${name.padEnd(12)}${program.commands.find((command) => command.name() === name)?.summary()}\n`;
  const groups = Object.entries(FIRST_WEEK).map(([heading, names]) => `${heading}\n${names.map(line).join('')}`);
  return `Usage: quorate [options] [command]

Builds and operates highly available Kubernetes clusters from one cluster.yaml:
on your own Debian or Ubuntu hosts over SSH, or as a demo on this host.

${groups.join('\n')}
${examplesText(FIRST_STEPS)}

All commands and global options: quorate help --all
One command: quorate help COMMAND
`;
}
