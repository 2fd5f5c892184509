import { afterEach, describe, expect, it, vi } from 'vitest';
import { parse } from 'yaml';
import { ciliumConfig } from '../../../src/node/addons/cilium/config.ts';
import { addonObjects } from '../../../src/node/addons/index.ts';
import { CATALOGUE } from '../../../src/node/catalogue.ts';
import { clusterFileText } from '../../../src/spec/export.ts';
import { parseSpec } from '../../../src/spec/load.ts';
import type { ClusterSpec } from '../../../src/spec/types.ts';
import { ciliumNetworking, makeSpec } from '../../helpers/spec/spec.ts';
import { fileOf, filesOn, machineOf } from './helpers.ts';

const USUAL = makeSpec({ driver: 'local', overrides: { monitoring: { enabled: true } } });
const SLOW = { ...USUAL, timeFactor: 3 };
const files = (spec: ClusterSpec) => filesOn(spec, machineOf(spec, 'cp1'), ...CATALOGUE);
const addons = (spec: ClusterSpec) => addonObjects(spec, { caCertificate: '' });

afterEach(() => void vi.unstubAllEnvs());

describe('timeFactor in cluster.yaml', () => {
  it('is read and written, and 1 is the same as none', () => {
    const read = (timeFactor: number) => parseSpec(clusterFileText({ ...USUAL, timeFactor })).spec;
    expect(read(2.5).timeFactor).toBe(2.5);
    expect(read(1)).not.toHaveProperty('timeFactor');
    expect(() => read(0.5)).toThrow(/timeFactor/);
  });

  it('is the only factor that files and add-ons depend on', () => {
    const before = [files(USUAL), addons(USUAL)];
    vi.stubEnv('QUORATE_TIME_FACTOR', '7');
    expect([files(USUAL), addons(USUAL)]).toEqual(before);
    expect(files(USUAL).filter(({ content }) => String(content).includes('TIME_FACTOR'))).toEqual([]);
  });

  it("scales the time that Cilium's agent has to compile its programs", () => {
    const timeoutOf = (spec: ClusterSpec) =>
      ciliumConfig({ ...spec, networking: ciliumNetworking() })['hive-start-timeout'];
    expect([USUAL, SLOW].map(timeoutOf)).toEqual([undefined, '900s']);
  });

  it('scales units and their scripts', () => {
    const slow = files(SLOW);
    expect(fileOf(slow, '/etc/systemd/system/quorate-approve-kubelet-serving.service')).toContain(
      'TimeoutStartSec=135\n',
    );
    expect(fileOf(slow, '/usr/local/lib/quorate/approve-kubelet-serving-certificates')).toContain(
      '--request-timeout=30s',
    );
  });

  it('scales the probes of static pods', () => {
    const [container] = parse(fileOf(files(SLOW), '/etc/kubernetes/manifests/kube-apiserver.yaml')).spec.containers;
    expect(container).toMatchObject({
      startupProbe: { periodSeconds: 2, failureThreshold: 360, timeoutSeconds: 45 },
      livenessProbe: { initialDelaySeconds: 30, periodSeconds: 30, failureThreshold: 8, timeoutSeconds: 45 },
      readinessProbe: { periodSeconds: 5, timeoutSeconds: 45 },
    });
  });

  it("scales the probes of add-ons, also where they have Kubernetes' defaults", () => {
    const server = addons(SLOW).find(
      ({ kind, metadata }) => kind === 'Deployment' && metadata.name === 'metrics-server',
    );
    const probes = { livenessProbe: { periodSeconds: 30, timeoutSeconds: 3 }, readinessProbe: { timeoutSeconds: 3 } };
    expect(server).toMatchObject({ spec: { template: { spec: { containers: [probes] } } } });
  });

  it('leaves failover as it is', () => {
    // keepalived does not wait for the script that records its state.
    const balancing = (spec: ClusterSpec) =>
      files(spec).filter(({ path }) => /haproxy|keepalived/.test(path) && !path.endsWith('record-state'));
    expect(balancing(USUAL).length).toBeGreaterThan(2);
    expect(balancing(SLOW)).toEqual(balancing(USUAL));
  });
});
