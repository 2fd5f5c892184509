// A new quorate, another endpoint, and monitoring.
import { expect } from 'vitest';
import type { CheckedPlan } from '../../../src/cli/operations/plan.ts';
import { NODE_BALANCER_SOCKET } from '../../../src/node/paths.ts';
import { addressOf, CLUSTER_FILE, json, mustOnMachine, onCluster } from '../../support/cli.ts';
import { askPrometheus } from '../../support/clients/prometheus.ts';
import { installQuorate, stockWorkstation } from '../../support/hosts/site.ts';
import { until } from '../../support/wait.ts';
import { runningContainers } from '../applications/postgres.ts';
import { nodeNames } from '../machines.ts';
import { editFile, expectControlPlanesRolledInTurn, print, type Step, status } from '../step.ts';

export const takeover: Step = {
  name: 'takeover',
  title: 'one up of this quorate takes the cluster over, and restarts no application',
  run: async ({ checkNow }) => {
    await installQuorate();
    const steps = (await json<CheckedPlan>('plan')).phases.flatMap((phase) => phase.steps);
    for (const { id, title, why } of steps) print(`${id}: ${title}; ${why}`);
    expect(steps.flatMap(({ reverts = [], interrupts = [] }) => [...reverts, ...interrupts])).toEqual([]);
    const before = await runningContainers();
    await onCluster('up', '--yes');
    await checkNow();
    await expectControlPlanesRolledInTurn();
    expect(await runningContainers()).toEqual(before);
  },
};

export const endpoint: Step = {
  name: 'endpoint',
  title: 'the API moves to another virtual IP, while clients go on using the old one',
  run: async ({ checkNow }) => {
    const { url } = (await status()).endpoint;
    const moved = `${addressOf(url.includes(`${addressOf(9)}:`) ? 10 : 9)}:6443`;
    await editFile((document) => {
      document.setIn(['spec', 'previousEndpoints'], [document.getIn(['spec', 'controlPlaneEndpoint'])]);
      document.setIn(['spec', 'controlPlaneEndpoint'], moved);
    });
    await onCluster('up', '--yes');
    await checkNow();
    expect((await status()).endpoint).toMatchObject({ url: `https://${moved}`, ready: true });
    expect(await onCluster('kubeconfig')).toContain(moved);
    // The kubelet stays with its node's load balancer, whose last resort is the endpoint.
    expect(await mustOnMachine('w1', `echo show stat | socat stdio ${NODE_BALANCER_SOCKET}`)).toContain(moved);
  },
};

export const monitoring: Step = {
  name: 'monitoring',
  title: 'Prometheus is added, and scrapes every target through the default-deny policies',
  run: async ({ checkNow }) => {
    await editFile((document) => document.setIn(['spec', 'monitoring'], { enabled: true }));
    await stockWorkstation();
    await onCluster('up', '--yes');
    await checkNow();
    const ask = async (query: string) => {
      const path = `query?query=${encodeURIComponent(query)}`;
      return (await askPrometheus<{ result: readonly { metric: object }[] }>(CLUSTER_FILE, 'cp1', path)).result;
    };
    const check = async () => {
      expect(await ask('up == 0')).toEqual([]);
      expect(await ask('etcd_server_has_leader == 1')).toHaveLength(3);
      expect(await ask('node_memory_MemTotal_bytes')).toHaveLength((await nodeNames()).length);
      return true;
    };
    await until('every target is scraped', check, { everyMs: 10_000, deadlineMs: 300_000 });
  },
};
