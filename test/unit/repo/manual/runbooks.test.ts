// People on call read runbooks in a hurry: all have the same parts. pages.test.ts checks their commands.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { isPointer, PAGES } from '../../../helpers/manual/pages.ts';
import { ROOT } from '../sources.ts';

/** Messages that readers search for. After a change in src/, change the runbook too. */
const QUOTED = [
  'control planes reach every kubelet',
  'every node reaches a Service and resolves a name',
  "every node's Service rules and DNS are current",
  'is being replaced',
  'is mounted, but not in /etc/fstab',
  'namespaces cannot be deleted',
  'is changing the cluster',
  'is not registered',
  'unschedulable: ',
  'the CA key is not on this machine',
  'pods reach pods on other nodes',
  'quorum lost',
  'etcd raised',
  'the API admits new pods to kube-system',
  'was changed by hand',
];

const RUNBOOKS = PAGES.filter(({ path }) => path.startsWith('docs/runbooks/') && !path.endsWith('/README.md'));

describe('runbooks', () => {
  it.each(RUNBOOKS.filter((page) => !isPointer(page)))(
    '$path has the parts that people on call look for',
    ({ text }) => {
      const lines = text.split('\n');
      const title = lines.findIndex((line) => line.startsWith('# '));
      expect(lines.slice(title + 2, title + 4).join(' ')).toContain('(README.md#where-to-run-commands)');
      const parts = [...text.matchAll(/^## (.+)$/gm)].map(([, title = '']) => title);
      expect(parts.slice(0, 5)).toEqual(['Symptoms', 'Fix', 'Done when', 'If it does not work', 'Data loss']);
    },
  );

  it('quote messages as quorate prints them', () => {
    const texts = RUNBOOKS.map(({ text }) => text.replace(/\s+/g, ' ')).join('\n');
    const sources = readdirSync(join(ROOT, 'src'), { recursive: true, encoding: 'utf8' })
      .filter((name) => /\.(ts|sh)$/.test(name))
      .map((name) => readFileSync(join(ROOT, 'src', name), 'utf8'))
      .join('\n');
    expect(QUOTED.filter((message) => !texts.includes(message) || !sources.includes(message))).toEqual([]);
  });
});
