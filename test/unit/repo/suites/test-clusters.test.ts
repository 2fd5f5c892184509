// Cluster tests run on the settings that users get.
import { describe, expect, it } from 'vitest';
import { demoSpec } from '../../../../src/spec/init.ts';
import { parseSpec } from '../../../../src/spec/load.ts';
import { CLUSTER_NAMES, clusterYaml, fromInit } from '../../../support/clusters.ts';
import { sourcesBelow } from '../sources.ts';

const HEAD = /quorate\/v1alpha1.{1,20}kind\W+Cluster\b/s;

describe('a test cluster', () => {
  it.each(CLUSTER_NAMES)('%s is valid, and has the failover and security settings of init', (name) => {
    const { applicationFailover, security, kubelet } = demoSpec();
    const wanted = { name, applicationFailover, security, kubelet, loadBalancer: { nodeLocal: true } };
    expect(parseSpec(clusterYaml(name)).spec).toMatchObject(wanted);
  });

  it('names only what differs', () => {
    const text = fromInit(
      { workers: 3 },
      { kubelet: { maxPods: 50, podPidsLimit: -1 } },
      { machines: ({ name, zone }) => (['w1', 'w2'].includes(name) ? undefined : { zone: `${zone}1` }) },
    );
    const { kubelet, machines } = parseSpec(text).spec;
    expect(kubelet).toEqual({ seccompDefault: true, maxPods: 50 });
    expect(machines.map(({ name, zone }) => `${name} ${zone}`)).toEqual(['cp1 a1', 'cp2 b1', 'cp3 c1', 'w3 c1']);
  });

  // The file of an adopted cluster does not come from init, and load-balancers/endpoint builds no cluster.
  it('is not written from nothing', () => {
    const exempt = /^test\/((adopt|golden|helpers|unit)\/|network\/load-balancers\/endpoint\.)/;
    const files = sourcesBelow('test').filter(({ path }) => !exempt.test(path));
    expect(files.filter(({ text }) => HEAD.test(text)).map(({ path }) => path)).toEqual([]);
  });
});
