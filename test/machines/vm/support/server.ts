// A VM as a host over SSH, and an operator who is not root, for the tests of one file.
import { beforeAll, expect } from 'vitest';
import { codeInText, page, section } from '../../../helpers/manual/pages.ts';
import { type ClusterName, clusterYaml, type Machine } from '../../../support/clusters.ts';
import { makeOperator, type Operator } from '../../../support/hosts/operator.ts';
import { hostState, unpackagedPaths } from './host-state.ts';
import { addClone, IMAGE_STORE, needsOf } from './preload.ts';
import { stockTree } from './system.ts';
import { startVm, TIME_FACTOR, type Vm, type VmOptions } from './vm.ts';
import { busyboxArchive, expectWeb, startWeb } from './web.ts';

/** Paths that the manual says stay on a host. */
const STAYS = codeInText(section(page('docs/guides/uninstall.md'), 'What stays on your own hosts')).filter((code) =>
  code.startsWith('/'),
);
const isNamed = (path: string): boolean =>
  STAYS.some((named) => `${path}/`.startsWith(`${named}/`) || named.startsWith(`${path}/`));

export interface Server {
  readonly vm: Vm;
  readonly operator: Operator;
  /** Builds the cluster, with the VM as the machine of this name. */
  up(machine: string, fields?: object): Promise<void>;
  startPod(machine: string): Promise<void>;
  expectHealthyAfterReboot(): Promise<void>;
  expectAsBeforeAfterDown(): Promise<void>;
}

/** Returns a function for use inside tests. */
export function useServer(name: ClusterName, options: Omit<VmOptions, 'tree'>): () => Server {
  let server: Server;
  beforeAll(async () => {
    const operator = await makeOperator(`vm-${options.name}-operator`, {
      key: options.keyPath,
      install: addClone,
      needs: [needsOf(name)],
      timeFactor: String(TIME_FACTOR),
    });
    const vm = await startVm({ ...options, tree: await stockTree() });
    server = await serverOf(name, vm, operator);
    return async () => {
      await vm.remove();
      await operator.remove();
    };
  });
  return () => server;
}

async function serverOf(name: ClusterName, vm: Vm, operator: Operator): Promise<Server> {
  const stateBefore = await hostState(vm);
  const pathsBefore = (await unpackagedPaths(vm)).filter((path) => !path.startsWith(IMAGE_STORE));
  return {
    vm,
    operator,
    up: async (machine, fields = {}) => {
      const { address } = vm;
      const { keyPath } = operator;
      const machines = (one: Machine) =>
        one.name === machine
          ? { ...fields, address, ssh: { host: address, user: 'ops', keyPath } }
          : { ssh: { user: 'root', keyPath } };
      await operator.writeClusterFile(clusterYaml(name, { machines }));
      expect(await operator.must(['up', '--yes'])).toContain(`cluster ${name} is up and healthy`);
    },
    startPod: async (machine) => {
      await operator.importImage(machine, await busyboxArchive());
      await startWeb(operator.kubectl, machine);
      await expectWeb(operator.kubectl, vm.gateway);
    },
    expectHealthyAfterReboot: async () => {
      await vm.reboot();
      expect(await operator.must(['health', '--wait', '30m'])).toContain(`cluster ${name} is healthy`);
      await expectWeb(operator.kubectl, vm.gateway);
      expect(await operator.must(['plan'])).toContain('nothing to change');
    },
    expectAsBeforeAfterDown: async () => {
      await operator.must(['down', '--yes']);
      const paths = await unpackagedPaths(vm);
      expect.soft(paths.filter((path) => !pathsBefore.includes(path) && !isNamed(path))).toEqual([]);
      expect.soft(pathsBefore.filter((path) => !paths.includes(path))).toEqual([]);
      expect.soft(await hostState(vm)).toEqual(stateBefore);
    },
  };
}
