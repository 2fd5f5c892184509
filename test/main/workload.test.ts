// What people do with a workload through the virtual IP. That it answers by name and by NodePort is in test/main.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { removeWorkload, startWorkload, workloadPods } from '../support/applications/workload.ts';
import { useSharedCluster } from '../support/checks/health.ts';
import { kubectl, startKubectl } from '../support/kubectl.ts';
import { until } from '../support/wait.ts';

useSharedCluster();

let pod = '';
beforeAll(async () => {
  await startWorkload();
  pod = (await workloadPods())[0]?.metadata.name ?? '';
});
afterAll(removeWorkload);

it('kubectl exec runs a command in a pod', async () => {
  expect(await kubectl(['exec', pod, '--', '/agnhost', 'dns-server-list'])).toBe('10.43.0.10');
});

it('kubectl port-forward reaches the Service', async () => {
  const { child } = await startKubectl(['port-forward', 'service/web', ':80']);
  try {
    let said = '';
    child.all.on('data', (chunk: Buffer) => {
      said += chunk.toString();
    });
    const port = await until('the port is forwarded', async () => /127\.0\.0\.1:(\d+) ->/.exec(said)?.[1]);
    expect(await (await fetch(`http://127.0.0.1:${port}/hostname`)).text()).toMatch(/^web-/);
  } finally {
    child.kill();
    await child;
  }
});

it('kubectl logs -f streams what a pod says', async () => {
  const { child } = await startKubectl(['logs', '-f', pod]);
  try {
    let said = '';
    child.all.on('data', (chunk: Buffer) => {
      said += chunk.toString();
    });
    await until('the log begins', async () => (said === '' ? undefined : true));
    await kubectl(['get', '--raw', `/api/v1/namespaces/default/pods/${pod}:8080/proxy/echo?msg=a-new-line`]);
    await until('the new line arrives', async () => (said.includes('a-new-line') ? true : undefined));
  } finally {
    child.kill();
    await child;
  }
});

it('kubectl top shows nodes and pods', async () => {
  const nodes = await until('there are metrics of all nodes', async () => {
    const lines = (await kubectl(['top', 'nodes', '--no-headers'])).split('\n');
    return lines.length === 5 && lines.every((line) => !line.includes('unknown')) ? lines : undefined;
  });
  expect(nodes.map((line) => line.split(/\s+/)[0]).sort()).toEqual(['cp1', 'cp2', 'cp3', 'w1', 'w2']);
  await until('there are metrics of the pods', async () =>
    (await kubectl(['top', 'pods', '--no-headers'])).includes('web-') ? true : undefined,
  );
});
