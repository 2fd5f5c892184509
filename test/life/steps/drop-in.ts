// A drop-in for containerd from spec.hostFiles: docs/guides/host-settings.md.
import { readFile, writeFile } from 'node:fs/promises';
import { expect } from 'vitest';
import { CLUSTER_FILE, onCluster } from '../../support/cli.ts';
import { atConsole } from '../host-settings.ts';
import { editFile, expectEmptyPlan, type Step } from '../step.ts';

const NODE = 'cp2';
const SETTING = 'device_ownership_from_security_context';
const DROP_IN = {
  path: '/etc/containerd/conf.d/devices.toml',
  content: `version = 3\n[plugins.'io.containerd.cri.v1.runtime']\n${SETTING} = true\n`,
  machines: [NODE],
};

/** containerd logs its configuration when it starts. `config dump` would only read the files. */
const runningValue = (): Promise<string> =>
  atConsole(NODE, `journalctl -b -u containerd -o cat | grep -o '${SETTING}[^,]*' | tail -n 1`);

export const dropIn: Step = {
  name: 'drop-in',
  title: 'containerd runs with a drop-in of cluster.yaml until the entry goes',
  run: async () => {
    const text = await readFile(CLUSTER_FILE, 'utf8');
    try {
      await editFile((document) => document.addIn(['spec', 'hostFiles'], DROP_IN));
      await onCluster('up', '--yes');
      expect(await runningValue()).toMatch(/:true$/);
      await expectEmptyPlan();
    } finally {
      await writeFile(CLUSTER_FILE, text);
    }
    await onCluster('up', '--yes');
    expect(await runningValue()).toMatch(/:false$/);
  },
};
