// What `certs renew` and `certs check` make of a kubeadm cluster.

import { beforeAll, describe, expect, it } from 'vitest';
import { kubeadmRenewal, notRenewable } from '../../../src/certificates/renew-kubeadm.ts';
import { rotate } from '../../../src/certificates/rotate.ts';
import type { CertificateFilter } from '../../../src/certificates/survey.ts';
import { discoveredPki } from '../../../src/certificates/survey-kubeadm.ts';
import { renewalResult } from '../../../src/cli/commands/certs/renew.ts';
import { silentContext } from '../../../src/core/context.ts';
import { PLAIN_THEME } from '../../../src/core/terminal/theme.ts';
import type { MachineFacts } from '../../../src/node/facts/facts.ts';
import { createCa } from '../../../src/pki/certificate.ts';
import { healthyCluster, type Seen } from '../../helpers/observed.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { kubeadmControlPlane, kubeadmWorker } from '../../support/hosts/layouts.ts';
import { adoptedSpec } from '../backup/kubeadm-host.ts';
import { machineOf } from '../node/helpers.ts';

const DAY_MS = 86_400_000;
const spec = adoptedSpec();
let healthy: Seen;
beforeAll(async () => {
  healthy = await healthyCluster(makeSpec({ prefix: '10.0.0' }));
});

/** kubeadm's layout on the certificates of a healthy cluster, `days` later. */
function cluster(days = 0, change: (facts: MachineFacts) => Partial<MachineFacts> = () => ({})): Seen {
  const machines = spec.machines.map(({ name, address, role }) => {
    const layout = role === 'worker' ? kubeadmWorker({ name }) : kubeadmControlPlane({ name, address });
    const facts = { ...(healthy.machines[name]?.facts ?? expect.fail('has facts')), layout };
    return [name, { name, state: 'running', facts: { ...facts, ...change(facts) } }];
  });
  return { ...healthy, takenAtMs: healthy.takenAtMs + days * DAY_MS, machines: Object.fromEntries(machines) };
}

function renewal(observed: Seen, choice: CertificateFilter = {}) {
  const warnings: string[] = [];
  const ctx = {
    ...silentContext(),
    emit: (_: string, data: unknown) => void warnings.push((data as { text: string }).text),
  };
  const { phases, mode } = kubeadmRenewal(ctx, spec, observed, choice);
  return { steps: phases.flatMap((phase) => phase.plan(spec, observed)), mode, warnings };
}

const withoutCaKey = ({ files: { '/etc/kubernetes/pki/ca.key': _key, ...files } }: MachineFacts) => ({ files });

describe('the renewal of a kubeadm cluster', () => {
  it('passes the gate, one control plane at a time, with the etcd leader last', () => {
    const { steps, warnings } = renewal(cluster());
    expect(steps.map(({ id, disruption }) => [id, disruption?.kind])).toEqual(
      ['cp2', 'cp3', 'cp1'].map((name) => [`${name}/renew`, 'restart']),
    );
    expect(warnings).toEqual([]);
    expect(renewal(cluster(), { withinDays: 30 }).steps).toEqual([]);
  });

  it('does not wait for health in the last days, and needs no API afterwards', () => {
    expect(renewal(cluster(362)).steps.filter(({ disruption }) => disruption)).toEqual([]);
    const { steps, mode } = renewal(cluster(400));
    expect(mode).toBe('recovery');
    expect(steps[0]?.title).toContain('kubelet-client');
    expect(steps.at(-1)?.id).toBe('api');
  });

  it('only warns of what the missing ca.key would sign', () => {
    const observed = cluster(0, withoutCaKey);
    const { steps, warnings } = renewal(observed, { machines: ['cp1'] });
    expect(steps.map(({ title }) => title)).toEqual([
      'renew 5 certificates (front-proxy-client, apiserver-etcd-client, etcd-server, etcd-peer, etcd-healthcheck-client)',
    ]);
    expect(warnings).toEqual([expect.stringMatching(/renew apiserver, .* of cp1: the machine has no .*ca.key$/)]);
    const facts = observed.machines.cp1?.facts ?? expect.fail('has facts');
    expect(discoveredPki(spec, machineOf(spec, 'cp1'), facts)).toMatchObject({ gaps: [], warnings });
  });

  it.each([
    [1, 'demo is only partly renewed'],
    [0, 'no certificate of demo was renewed'],
  ])('does not end with a success after %i steps if certificates stay', (changes, verdict) => {
    const notRenewed = notRenewable(spec, cluster(0, withoutCaKey), { machines: ['cp2'], names: ['apiserver'] });
    expect(notRenewed).toEqual([{ machine: 'cp2', name: 'apiserver', reason: expect.stringContaining('has no') }]);
    const report = { cluster: 'demo', endpoint: '', changes, phases: [], conditions: [], skipped: [], durationMs: 1 };
    const { text, exitCode, data } = renewalResult({ ...report, notRenewed });
    expect(text(PLAIN_THEME)).toContain(`! ${verdict}: 1 certificate could not be renewed`);
    expect({ exitCode, data }).toMatchObject({ exitCode: 12, data: { notRenewed } });
    expect(renewalResult(report).exitCode).toBeUndefined();
    expect(notRenewable(spec, cluster(), {})).toEqual([]);
  });

  it('leaves a certificate from another CA alone', async () => {
    const { certificate } = await createCa('corporate', healthy.takenAtMs);
    const observed = cluster(0, ({ certificates }) => ({
      certificates: { ...certificates, '/etc/kubernetes/pki/apiserver.crt': certificate },
    }));
    expect(renewal(observed, { names: ['apiserver'], machines: ['cp1'] })).toMatchObject({
      steps: [],
      warnings: [expect.stringContaining('the issuer is not /etc/kubernetes/pki/ca.crt')],
    });
  });
});

it.each(['authorities', 'service-account', 'encryption'] as const)('the rotation of %s is refused', (kind) => {
  const options = { kind, direction: 'forward', confirm: async () => {} } as const;
  expect(() => rotate(silentContext(), spec, options)).toThrow('is an adopted kubeadm cluster');
});
