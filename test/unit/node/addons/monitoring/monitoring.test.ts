// What monitoring adds to machines and to the API; the golden files of clusters without it show that they get none of
// it.
import { describe, expect, it } from 'vitest';
import { addonGroups } from '../../../../../src/node/addons/index.ts';
import { exportMonitoring } from '../../../../../src/node/addons/monitoring/export/index.ts';
import { exporter } from '../../../../../src/node/addons/monitoring/node-exporter.ts';
import { prometheusConfig } from '../../../../../src/node/addons/monitoring/prometheus.ts';
import { network } from '../../../../../src/node/network/network.ts';
import { toYaml } from '../../../../../src/node/object.ts';
import type { ClusterSpec } from '../../../../../src/spec/types.ts';
import { textDifferences } from '../../../../helpers/manual/differences.ts';
import { makeSpec } from '../../../../helpers/spec/spec.ts';
import { everyFile, fileOf, filesOn, machineOf, makeFacts } from '../../helpers.ts';
import { fileDifferences } from '../../reference-cluster.ts';

const GOLDEN = '../../../../golden/manifests/monitoring';
const MONITORED = { overrides: { monitoring: { enabled: true } } } as const;
const spec = makeSpec({ driver: 'ssh', ...MONITORED });

interface Job {
  readonly job_name: string;
  readonly static_configs?: readonly { targets: string[]; labels: Record<string, string> }[];
}
const jobsOf = (of: ClusterSpec) => (prometheusConfig(of) as { scrape_configs: readonly Job[] }).scrape_configs;
const targetsOf = (of: ClusterSpec, job: string) =>
  jobsOf(of)
    .find(({ job_name }) => job_name === job)
    ?.static_configs?.map(({ targets, labels }) => `${labels.instance} ${targets.join()}`);

describe('a cluster with monitoring', () => {
  it.each(['cp1', 'w1'])('has these additional files on %s', async (name) => {
    const machine = machineOf(spec, name);
    const files = [...filesOn(spec, machine, exporter), ...everyFile(spec, machine, makeFacts())];
    const shown = name === 'w1' ? [] : filesOn(spec, machineOf(spec, 'w1'), exporter);
    await expect(fileDifferences(name, files, shown)).toMatchFileSnapshot(`${GOLDEN}/${name}.diff`);
  });

  it('has these additional objects', async () => {
    const objects = addonGroups(spec, { caCertificate: '' }).monitoring?.flat() ?? [];
    // The golden files of the export have the rules, and most jobs.
    const exported = (format: 'prometheus' | 'prometheus-scrape') =>
      exportMonitoring(spec, format, { release: 'kps', namespace: 'monitoring' }).content.replace(/^#.*\n/gm, '');
    const shown = objects.map((object) => {
      if (object.kind !== 'ConfigMap' || object.metadata.name !== 'prometheus') return object;
      const { 'rules.yml': rules, 'prometheus.yml': config = '', ...others } = object.data as Record<string, string>;
      expect(rules).toBe(exported('prometheus'));
      return {
        ...object,
        data: {
          'prometheus.yml, against monitoring/scrape.yaml': textDifferences(exported('prometheus-scrape'), config),
          ...others,
        },
      };
    });
    await expect(shown.map(toYaml).join('---\n')).toMatchFileSnapshot(`${GOLDEN}/objects.yaml`);
  });

  it('opens the new ports to machines and pods only', () => {
    const rules = fileOf(filesOn(spec, machineOf(spec, 'w1'), network), '/etc/quorate/nftables/firewall.nft');
    const lines = rules.split('\n').filter((line) => line.includes('9100'));
    expect(lines.map((line) => line.trim().split(' tcp')[0])).toEqual([
      'ip saddr @machines',
      'ip saddr 10.42.0.0/16',
      expect.stringMatching(/^tcp dport .*8404, 9100 } counter drop$/),
    ]);
  });
});

describe('the targets of Prometheus', () => {
  it('are written down for every machine, by its name', () => {
    expect(targetsOf(spec, 'apiserver')).toEqual(['cp1 10.88.0.11:6443', 'cp2 10.88.0.12:6443', 'cp3 10.88.0.13:6443']);
    expect(targetsOf(spec, 'node-exporter')).toHaveLength(5);
    expect(targetsOf(spec, 'kubelet')).toHaveLength(5);
  });

  it('are those that carry a member, balance, or are nodes', () => {
    const large = makeSpec({ etcdMachines: 3, loadBalancers: 2, workers: 1, ...MONITORED });
    expect(targetsOf(large, 'etcd')).toEqual([
      'etcd1 10.88.0.31:2381',
      'etcd2 10.88.0.32:2381',
      'etcd3 10.88.0.33:2381',
    ]);
    expect(targetsOf(large, 'haproxy')).toEqual(['lb1 10.88.0.41:8404', 'lb2 10.88.0.42:8404']);
    expect(targetsOf(large, 'kubelet')).toHaveLength(4);
    expect(targetsOf(large, 'node-exporter')).toHaveLength(9);
  });

  it('leave out HAProxy where there is none', () => {
    const nginx = makeSpec({ overrides: { loadBalancer: { type: 'nginx' }, monitoring: { enabled: true } } });
    expect(jobsOf(nginx).map(({ job_name }) => job_name)).not.toContain('haproxy');
  });

  it('have their zone', () => {
    const machines = spec.machines.map((machine) => ({ ...machine, zone: 'a' }));
    const [job] = jobsOf({ ...spec, machines });
    expect(job?.static_configs?.[0]?.labels).toEqual({ instance: 'cp1', zone: 'a' });
  });
});
