// A slip in the Corefile stops CoreDNS: health shows the reason from its log.
import { expect, it } from 'vitest';
import { expectHealthy, useSharedCluster } from '../support/checks/health.ts';
import { takeWayOut, untilFailing, untilSituation } from '../support/faults/recover.ts';
import { get, kubectl } from '../support/kubectl.ts';
import { until } from '../support/wait.ts';

useSharedCluster();

interface ConfigMap {
  readonly data: { readonly Corefile: string };
}

it('names the line, and the way back to what is shipped', async () => {
  const shipped = await get<ConfigMap>('configmap', 'coredns', '-n', 'kube-system');
  const Corefile = shipped.data.Corefile.replace('forward .', 'forwrad .');
  expect(Corefile).not.toBe(shipped.data.Corefile);
  const patch = JSON.stringify({ data: { Corefile } });
  await kubectl(['-n', 'kube-system', 'patch', 'configmap', 'coredns', '--type=merge', '-p', patch]);
  await kubectl(['-n', 'kube-system', 'delete', 'pod', '-l', 'k8s-app=kube-dns']);
  await until('health gives the reason', async () =>
    (await untilFailing('addons')).includes("Unknown directive 'forwrad'") ? true : undefined,
  );
  await takeWayOut(await untilSituation('addon-broken', 'configmap/coredns was changed by hand'));
  await expectHealthy();
  expect((await get<ConfigMap>('configmap', 'coredns', '-n', 'kube-system')).data).toEqual(shipped.data);
});
