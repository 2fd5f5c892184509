// Kubernetes' own tests of NetworkPolicy, against Cilium.
import { beforeAll, describe, expect, it } from 'vitest';
import { loadAgnhost } from '../../support/applications/image.ts';
import { kubeconfigPath } from '../../support/kubectl.ts';
import { compileSpecs, listSpecs, runSpec } from '../../support/upstream/program.ts';

const program = await compileSpecs('network/netpol');
const specs = await listSpecs(program);

/** Cilium's ipBlock selects no pods (policy-cidr-match-mode), so its own CI leaves these out as well. */
const selectsPodsByAddress = (name: string) => /CIDR/.test(name);
/** Cilium filters SCTP only with enable-sctp. */
const needsSctp = (name: string) => name.includes('[Feature:SCTPConnectivity]');
const works = (name: string) => !selectsPodsByAddress(name) && !needsSctp(name);

const run = async (name: string) => {
  expect(await runSpec(program, name, await kubeconfigPath())).toBeUndefined();
};

describe.concurrent('NetworkPolicy', () => {
  beforeAll(loadAgnhost);

  it.each(specs.filter(works))('%s', run);
  it.fails.each(specs.filter(selectsPodsByAddress))('Cilium selects no pods by address: %s', run);
  it.skip.each(specs.filter(needsSctp))('%s', () => {});
});
