// What `quorate --help` prints: one screen, with the commands of the first week.
import type { Command } from 'commander';
import { examplesText } from './command.ts';

const FIRST_WEEK: Readonly<Record<string, readonly string[]>> = {
  'Build a cluster:': ['init', 'doctor', 'plan', 'up', 'down'],
  'Use and operate it:': ['status', 'kubeconfig', 'machine', 'backup', 'upgrade'],
  'What is wrong?': ['diagnose'],
  'What if a machine fails?': ['assess', 'drill'],
  'Already have a kubeadm cluster?': ['adopt'],
};

const FIRST_STEPS = [
  ['quorate up', 'build a demo: 3 control planes, 2 workers'],
  ['quorate machine kill cp1', 'power off a control plane'],
  ['quorate status', 'see what has taken over'],
] as const;

export function overview(program: Command): string {
  const line = (name: string) =>
    `  ${name.padEnd(12)}${program.commands.find((command) => command.name() === name)?.summary()}\n`;
  const groups = Object.entries(FIRST_WEEK).map(([heading, names]) => `${heading}\n${names.map(line).join('')}`);
  return `Usage: quorate [options] [command]

Builds highly available Kubernetes clusters from one cluster.yaml, operates
them, and proves that they survive failures.

${groups.join('\n')}
${examplesText(FIRST_STEPS)}

All commands and global options: quorate help --all
One command: quorate help COMMAND
`;
}
