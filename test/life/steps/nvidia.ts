// NVIDIA's toolkit configures containerd. Without a GPU, the runtime is a script that logs its calls and runs runc.
import { expect } from 'vitest';
import { imageReference } from '../../../src/artifacts/catalog.ts';
import { silentContext } from '../../../src/core/context.ts';
import { scriptFile } from '../../../src/node/file.ts';
import { VERSION } from '../../support/cli.ts';
import { rack } from '../../support/hosts/site.ts';
import { apply, kubectl } from '../../support/kubectl.ts';
import { nvidiaCtk } from '../../support/upstream/nvidia-toolkit.ts';
import { atConsole } from '../host-settings.ts';
import { expectEmptyPlan, type Step } from '../step.ts';

const NODE = 'cp3';
const CALLS = '/run/nvidia-calls';
const RUNTIME = `#!/bin/sh\necho "$*" >> ${CALLS}\nexec /usr/local/sbin/runc "$@"\n`;

const OBJECTS = [
  { apiVersion: 'node.k8s.io/v1', kind: 'RuntimeClass', metadata: { name: 'nvidia' }, handler: 'nvidia' },
  {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'gpu', namespace: 'default' },
    spec: {
      nodeName: NODE,
      runtimeClassName: 'nvidia',
      containers: [{ name: 'main', image: imageReference('pause', VERSION) }],
    },
  },
];

const deleteObjects = (): Promise<string> =>
  kubectl(['-n', 'default', 'delete', '--ignore-not-found', 'pod/gpu', 'runtimeclass/nvidia']);

export const nvidia: Step = {
  name: 'nvidia',
  title: "NVIDIA's toolkit adds a runtime that a pod uses, and the plan stays empty",
  run: async () => {
    const ctx = silentContext();
    await deleteObjects();
    await rack.console(NODE).upload(ctx, await nvidiaCtk(), '/usr/bin/nvidia-ctk', 0o755);
    await rack.console(NODE).writeFiles(ctx, [scriptFile('/usr/bin/nvidia-container-runtime', RUNTIME)]);
    // The installer of the GPU Operator also starts from `containerd config dump`.
    const flags = '--runtime=containerd --config-source=command --executable-path=/usr/local/bin/containerd';
    await atConsole(NODE, `rm -f ${CALLS}; nvidia-ctk runtime configure ${flags}; systemctl restart containerd`);
    expect(await atConsole(NODE, 'cat /etc/containerd/config.toml'), 'saved again').not.toContain('#');
    await apply(...OBJECTS);
    await kubectl(['-n', 'default', 'wait', 'pod/gpu', '--for=condition=Ready', '--timeout=110s']).catch(async () =>
      expect.fail(await kubectl(['-n', 'default', 'describe', 'pod/gpu'])),
    );
    expect(await atConsole(NODE, `cat ${CALLS}`)).toContain(' create ');
    await expectEmptyPlan();
    // The drop-in stays, so that health and later steps see it.
    await deleteObjects();
  },
};
