// The real scripts, sockets and conntrack. Only the API's events are made up.
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { shellQuote } from '../../../../../src/core/text.ts';
import { lostNodes } from '../../../../../src/node/network/lost-nodes/lost-nodes.ts';
import { KUBELET_CLIENT_LINK, KUBELET_CONF_PATH } from '../../../../../src/pki/names.ts';
import type { ClusterSpec } from '../../../../../src/spec/types.ts';
import { inNamespaces } from '../../../../helpers/machines/namespaces.ts';
import { hasProgram } from '../../../../helpers/machines/programs.ts';
import { makeSpec } from '../../../../helpers/spec/spec.ts';
import { filesOn, machineOf } from '../../helpers.ts';

const write = (path: string, content: string): string =>
  `mkdir -p "$(dirname ${path})"; printf %s ${shellQuote(content)} > ${path}; chmod +x ${path}`;

async function closedBy(fault: string, settings: Partial<ClusterSpec> = {}): Promise<readonly string[]> {
  const spec: ClusterSpec = { ...makeSpec(), applicationFailover: 'fast', ...settings };
  const files = filesOn(spec, machineOf(spec, 'cp1'), lostNodes).map(({ path, content }) => write(path, `${content}`));
  const node = [...files, ...[KUBELET_CONF_PATH, KUBELET_CLIENT_LINK.path].map((path) => write(path, ''))]
    .join('\n')
    .replace(/\/(etc|usr\/local|var\/lib)\//g, '/run$&');
  const { stdout, stderr, exitCode } = await inNamespaces(`${node}
${write('/run/bin/curl', '#!/bin/sh\nexec cat /run/events')}
${write('/run/bin/ctr', '#!/bin/sh\n')}
PATH=/run/bin:$PATH exec python3 ${shellQuote(join(import.meta.dirname, 'cluster.py'))} ${shellQuote(fault)}`);
  expect(exitCode, stderr).toBe(0);
  // The watch logs one line each time that it closes connections, and nothing else.
  expect(stderr.split('\n').filter((line) => !/^$|^lost .*: closed (\d+) of \1 connections/.test(line))).toEqual([]);
  return JSON.parse(stdout);
}

const IDLE_WEBHOOKS = ['API server to webhook', 'API server to webhook in the host network'];
const WEBHOOKS = [...IDLE_WEBHOOKS, 'API server in a call'];
const ALL = ['pod to pod', 'pod to pod, IPv6', 'pod from pod', 'pod to Service', 'pod to host network', ...WEBHOOKS];

const canRun =
  ['nft', 'jq', 'conntrack', 'python3'].every(hasProgram) &&
  (await inNamespaces('ip netns add a; nft add table a')).exitCode === 0;

const CASES: readonly (readonly [fault: string, closed: readonly string[], settings?: Partial<ClusterSpec>])[] = [
  ['power cut', ALL],
  ['power cut without the API', ALL],
  ['power cut', WEBHOOKS, { tcpTimeouts: 'kernel' }],
  ['outage', IDLE_WEBHOOKS],
  ['two outages', IDLE_WEBHOOKS],
  ['blocked port', []],
  ['dead kubelet', WEBHOOKS],
  ['fence', ALL],
  ['quick reboot', ALL],
  ['deleted Node', ALL],
];

describe.skipIf(!canRun)('the connections of a control plane', () => {
  // Each case waits for up to half a minute, so all run side by side.
  let runs: readonly PromiseSettledResult<readonly string[]>[] = [];
  beforeAll(async () => {
    runs = await Promise.allSettled(CASES.map(([fault, , settings]) => closedBy(fault, settings)));
  }, 600_000);

  it.each(CASES.map(([fault, closed, settings = {}], index) => ({ fault, closed, settings, index })))(
    '$fault, with $settings',
    ({ closed, index }) => expect(runs[index]).toEqual({ status: 'fulfilled', value: closed }),
  );
});
