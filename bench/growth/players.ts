// The machines on the stage, for the process that looks at them: the fake driver, answering what lies in the directory.

import { readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { COPIES_SCRIPT } from '../../src/cluster/current/copies.ts';
import type { ObservedEtcd } from '../../src/cluster/etcd/types.ts';
import { PROBE_PATHS_SCRIPT } from '../../src/cluster/failover/probe.ts';
import { FACTS_SCRIPT } from '../../src/cluster/machines/machine-facts.ts';
import askByArp from '../../src/cluster/network/ask-by-arp.pl';
import { SERVICES_SCRIPT } from '../../src/cluster/network/service-access.ts';
import type { Context } from '../../src/core/context.ts';
import { SYSCTL_PATH, wantedSysctls } from '../../src/node/host/kernel-settings.ts';
import { type ClusterSpec, controlPlanes } from '../../src/spec/types.ts';
import { createFakeDriver, type FakeDriver } from '../../test/helpers/fake-machines/driver.ts';
import type { FakeCommand, FakeRule } from '../../test/helpers/fake-machines/fake-machine.ts';
import { clockText } from '../../test/helpers/machines/facts-text.ts';
import { ETCD_FILE, FACTS_DIR, OPERATOR_FILE, OPERATOR_KUBECONFIG, SPEC_FILE } from './directory.ts';

export interface Players {
  readonly spec: ClusterSpec;
  readonly driver: FakeDriver;
}

/** Machines that take `latencyMs` for every command. */
export async function enterStage(ctx: Context, directory: string, latencyMs: number): Promise<Players> {
  const spec = JSON.parse(readFileSync(join(directory, SPEC_FILE), 'utf8')) as ClusterSpec;
  const etcd = JSON.parse(readFileSync(join(directory, ETCD_FILE), 'utf8')) as ObservedEtcd;
  const rules = [factsRule(spec, directory), ...networkRules(spec), ...etcdRules(etcd)];
  const driver = createFakeDriver({ power: 'running', latencyMs, rules });
  await driver.provider.prepareHost(ctx, spec);
  const content = readFileSync(join(directory, OPERATOR_FILE));
  for (const { name } of controlPlanes(spec))
    driver.inside(spec, name).files.set(OPERATOR_KUBECONFIG, { content, mode: 0o600 });
  return { spec, driver };
}

/** Read when it is asked for, as from a pipe: what is not being parsed takes no memory. */
function factsRule(spec: ClusterSpec, directory: string): FakeRule {
  return {
    when: ({ argv }) => argv[2] === FACTS_SCRIPT,
    answer: async (_command, { spec: machine }) => {
      const facts = await readFile(join(directory, FACTS_DIR, machine.name), 'utf8');
      const boot = Object.entries(wantedSysctls(spec, machine)).map(
        ([key, value], index) => `boot\tsysctl\t${SYSCTL_PATH}\t${index + 1}\t${key} = ${value}\n`,
      );
      return { stdout: `${clockText(Date.now())}${facts}${boot.join('')}boot\tcomplete\n` };
    },
  };
}

/** Every connection succeeds. On the stage, all nodes have the first subnet for pods. */
function networkRules(spec: ClusterSpec): FakeRule[] {
  return [
    {
      when: ({ argv }) => argv[2] === PROBE_PATHS_SCRIPT,
      answer: ({ argv }) => ({
        stdout: argv
          .slice(7)
          .map((target) => `reached\t${target}\n`)
          .join(''),
      }),
    },
    {
      when: ({ argv }) => argv[2] === SERVICES_SCRIPT,
      answer: { stdout: `used\tpod\t${spec.networking.dnsServiceIP}\tok\t${spec.networking.apiServiceIP}\n` },
    },
    {
      when: ({ argv }) => argv[2] === askByArp,
      answer: ({ argv }) => ({
        stdout: argv
          .slice(4)
          .map((address) => `owner\t${address}\tmac-of-${address}\n`)
          .join(''),
      }),
    },
    { when: ({ argv }) => argv[2] === COPIES_SCRIPT, answer: { stdout: '@end\n' } },
    {
      when: ({ argv }) => argv[3] === 'dial-from-pods',
      answer: ({ argv }) => {
        const answers = (argv[2]?.match(/(?<=')[\d.]+ \d+(?=')/g) ?? []).map((target) => `reached\t${target}\n`);
        return { stdout: `tunnel\t10.42.0.0\treached\n${answers.join('')}` };
      },
    },
  ];
}

/** etcdctl's own JSON (member list, endpoint status, alarm list), ids in decimal. */
function etcdRules({ members }: ObservedEtcd): FakeRule[] {
  const list = members.map(({ id, name, peerURLs, clientURLs }) => ({ ID: decimal(id), name, peerURLs, clientURLs }));
  const statuses = members.map(({ id, clientURLs, status }) => ({
    Endpoint: clientURLs[0],
    Status: {
      header: { member_id: decimal(id) },
      version: status?.version,
      dbSize: status?.dbSizeBytes,
      dbSizeInUse: status?.dbInUseBytes,
      leader: decimal(status?.leaderId ?? '0'),
      raftTerm: status?.raftTerm,
      raftIndex: status?.raftIndex,
    },
  }));
  const answers: [word: string, value: unknown][] = [
    ['member', { members: list }],
    ['status', statuses],
    ['etcd-status', statuses],
    ['alarm', {}],
  ];
  return answers.map(([word, value]) => ({
    when: (command) => isEtcdctl(command) && command.argv.includes(word),
    answer: { stdout: JSON.stringify(value) },
  }));
}

/** By itself, or as what a script runs. */
function isEtcdctl({ argv }: FakeCommand): boolean {
  return argv.some((word) => word.includes('etcdctl'));
}

function decimal(hex: string): number {
  return Number.parseInt(hex, 16);
}
