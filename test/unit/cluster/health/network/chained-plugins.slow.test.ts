// The real scripts and nft, on pods that are network namespaces with libcni's records.
import { describe, expect, it } from 'vitest';
import { noteOf } from '../../../../../src/cluster/findings/views.ts';
import { displacedNetworkNotes, podRetryNotes } from '../../../../../src/cluster/health/network/chained-plugins.ts';
import { silentContext } from '../../../../../src/core/context.ts';
import { shellJoin, shellQuote } from '../../../../../src/core/text.ts';
import type { Fleet } from '../../../../../src/machines/fleet.ts';
import { POD_RETRY_SCRIPT_PATH, podRetry } from '../../../../../src/node/network/pod-retry.ts';
import type { ClusterSpec } from '../../../../../src/spec/types.ts';
import { inNamespaces } from '../../../../helpers/machines/namespaces.ts';
import { hasProgram } from '../../../../helpers/machines/programs.ts';
import { healthyCluster } from '../../../../helpers/observed.ts';
import { ciliumNetworking, makeSpec } from '../../../../helpers/spec/spec.ts';
import { filesOn, machineOf } from '../../../node/helpers.ts';

const spec: ClusterSpec = {
  ...makeSpec({ controlPlanes: 1, workers: 0 }),
  applicationFailover: 'fast',
  networking: ciliumNetworking({ kubeProxyReplacement: false }),
};
const observed = await healthyCluster(spec);

const write = (path: string, content: string): string =>
  `mkdir -p "$(dirname ${path})"; printf %s ${shellQuote(content)} > ${path}; chmod +x ${path}`;
const network = (file: string, name: string): string => write(`/etc/cni/net.d/${file}`, JSON.stringify({ name }));
const plugin = (name: string): string =>
  `CNI_COMMAND=ADD CNI_NETNS=/run/netns/cni-${name} /opt/cni/bin/quorate-pod-retry < /dev/null`;

function pod(name: string, networkName = 'portmap'): string {
  const cniArgs = Object.entries({ K8S_POD_NAME: name, K8S_POD_NAMESPACE: 'shop' });
  const record = JSON.stringify({ networkName, netns: `/var/run/netns/cni-${name}`, cniArgs });
  return `ip netns add cni-${name}; ${write(`/var/lib/cni/results/${networkName}-${name}-eth0`, record)}`;
}

/** The node's files are below the private /run. */
function onNode(...lines: readonly string[]) {
  const files = filesOn(spec, machineOf(spec, 'cp1'), podRetry).map(({ path, content }) => write(path, `${content}`));
  const script = [...files, network('05-cilium.conflist', 'portmap'), ...lines].join('\n');
  return inNamespaces(script.replace(/\/(etc|opt|var\/lib|usr\/local)\//g, '/run$&'));
}

function notesOf(read: typeof podRetryNotes, lines: readonly string[]) {
  const exec = (_ctx: unknown, argv: readonly string[]) => onNode(...lines, shellJoin(argv));
  return read(silentContext(), { spec, machine: () => ({ exec }) } as unknown as Fleet, observed).then((all) =>
    all.map(noteOf),
  );
}

const canRun =
  ['nft', 'jq'].every(hasProgram) && (await inNamespaces('ip netns add a; nft add table a')).exitCode === 0;

describe.skipIf(!canRun)('pods without the retry rules', () => {
  const PODS = [
    ...[pod('good'), plugin('good'), pod('bare')],
    ...[pod('flushed'), plugin('flushed'), 'ip netns exec cni-flushed nft flush table inet quorate_retry'],
    ...[pod('ended'), 'ip netns delete cni-ended', 'ip netns add cni-starting'],
    write('/var/lib/cni/results/cut-eth0', '{"netns":"/var/run/netns/cni-good'),
  ];

  it('are named, and the fix gives them the rules', async () => {
    const [note, ...others] = await notesOf(podRetryNotes, PODS);
    expect(others).toEqual([]);
    expect(note?.text.match(/shop\/\w+/g)?.sort()).toEqual(['shop/bare', 'shop/flushed']);
    const fix = note?.fix?.replace('quorate machine exec cp1 -- ', '');
    expect(await notesOf(podRetryNotes, [...PODS, `${fix} > /dev/null`])).toEqual([]);
  });

  it('make the fix fail with the error of nft', async () => {
    const rules = write('/etc/quorate/nftables/pod-retry.nft', 'nonsense\n');
    expect(await onNode(pod('bare'), rules, `${POD_RETRY_SCRIPT_PATH} load`)).toMatchObject({
      exitCode: 1,
      stderr: expect.stringContaining('syntax error'),
    });
  });

  it('are not ruled out by a check that fails', async () => {
    const broken = [write('/opt/nft', '#!/bin/sh\necho no netlink >&2; exit 3'), 'PATH=/opt/:$PATH'];
    expect(await notesOf(podRetryNotes, [pod('bare'), ...broken])).toMatchObject([
      { text: 'cp1: cannot check the retry rules of pods: no netlink' },
    ]);
    expect(await notesOf(podRetryNotes, [])).toEqual([]);
  });
});

describe.skipIf(!canRun)('another CNI network', () => {
  const MULTUS = network('00-multus.conf', 'multus-cni-network');
  const WEB = pod('web', 'multus-cni-network');

  it.each<[string, string[], RegExp]>([
    ['that skips the plugin', [MULTUS, WEB, pod('old'), plugin('old')], /^cp1: .*00-multus.conf, so new pods do not/],
    ['without pods', [MULTUS], /network multus-cni-network of .* may not/],
    ['that runs the plugin', [MULTUS, WEB, plugin('web')], /^$/],
    ['that sorts later', [network('70-multus.conflist', 'multus'), network('100-crio.conflist', 'crio')], /^$/],
    ['that was set aside', [network('00-multus.conf.cilium_bak', 'multus')], /^$/],
    ['with a damaged file', [write('/etc/cni/net.d/00-cni.conf', '{')], /cannot check the CNI configuration/],
  ])('%s', async (_what, lines, expected) => {
    const notes = await notesOf(displacedNetworkNotes, lines);
    expect(notes.map(({ text }) => text).join('\n')).toMatch(expected);
  });
});
