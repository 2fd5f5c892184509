import { expect } from 'vitest';
import { silentContext } from '../../../src/core/context.ts';
import { RETRY_TABLE } from '../../../src/node/network/retry-rules.ts';
import { CLUSTER_FILE, mustRun } from '../../support/cli.ts';
import { rack } from '../../support/hosts/site.ts';
import { podNotes } from '../pod-notes.ts';
import type { Step } from '../step.ts';

const onCp1 = async (...argv: readonly string[]): Promise<string> =>
  (await rack.console('cp1').exec(silentContext(), argv)).stdout.trim();

export const retryRules: Step = {
  name: 'retry-rules',
  title: 'health names a pod without the retry rules, and its command loads them',
  run: async () => {
    const inPod = ['nsenter', '--net', '--uts', '--target', await onCp1('pgrep', '--oldest', '--exact', 'httpd')];
    const pod = await onCp1(...inPod, 'uname', '-n');
    await onCp1(...inPod, 'nft', 'delete', 'table', 'inet', RETRY_TABLE);
    const notes = await podNotes();
    expect(notes).toMatchObject([{ id: 'pod-retry', text: expect.stringContaining(`default/${pod}`) }]);
    const [, ...words] = (notes[0]?.fix ?? '').split(' ');
    await mustRun(['-f', CLUSTER_FILE, ...words]);
    expect(await onCp1(...inPod, 'nft', 'list', 'tables')).toContain(RETRY_TABLE);
  },
};
