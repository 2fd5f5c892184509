// A cluster under a company's CA: its files, plans, notes, rotations and backups.

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { archivedKeys } from '../../../src/backup/restore.ts';
import { nextCas } from '../../../src/certificates/next-cas.ts';
import { predictObserved } from '../../../src/certificates/rotation-files.ts';
import { checkCompanyCas, refuseNewNames } from '../../../src/change/certificates/company-cas.ts';
import { makePlan } from '../../../src/change/engine/plan.ts';
import { nodeBalancerSteps } from '../../../src/change/load-balancers/node-balancers.ts';
import { PHASES } from '../../../src/change/up/phases.ts';
import { caNotes } from '../../../src/cluster/certificates/notes.ts';
import { noteOf } from '../../../src/cluster/findings/views.ts';
import { controllerManagerPod } from '../../../src/node/control-plane/leader-elected.ts';
import { NODE_TRUST_ANCHORS_PATH } from '../../../src/node/load-balancers/haproxy.ts';
import { nodeBalancerConfig } from '../../../src/node/load-balancers/node-balancer.ts';
import type { Ca } from '../../../src/pki/certificate.ts';
import { isGenerated } from '../../../src/pki/chain.ts';
import { certificatesIn, inspectCertificate } from '../../../src/pki/inspect.ts';
import { certificateInventory } from '../../../src/pki/inventory.ts';
import { certificatePath, chainPath, keyPath } from '../../../src/pki/names.ts';
import { certificatesToIssue } from '../../../src/pki/problems.ts';
import { type RotationStage, type SharedContents, stageContents, withBothChains } from '../../../src/pki/rotation.ts';
import { sharedFiles } from '../../../src/pki/shared.ts';
import type { ClusterSpec } from '../../../src/spec/types.ts';
import { recordingContext } from '../../helpers/context.ts';
import { absentCluster, type HealthyFleet, healthyFleet, type Seen } from '../../helpers/observed.ts';
import { CA_EXTENSIONS, CompanyPki } from '../../helpers/pki/company-pki.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { nodeInput } from '../../helpers/system/files.ts';
import { facing, withFacts } from '../change/up/scenario.ts';
import { machineOf } from '../node/helpers.ts';
import { byPath, DAY_MS } from '../pki/fixtures.ts';

const pki = new CompanyPki();
const [CA, CHAIN, API] = [certificatePath('ca'), chainPath('ca'), certificatePath('apiserver')];
const specOf = (named?: ClusterSpec['pki'], more: Partial<ClusterSpec> = {}): ClusterSpec =>
  makeSpec({
    overrides: { loadBalancer: { type: 'haproxy', nodeLocal: true }, ...(named && { pki: named }), ...more },
  });
const [plain, first, second] = [specOf(), specOf({ ca: pki.filesOf('first') }), specOf({ ca: pki.filesOf('second') })];
const cp1 = machineOf(first, 'cp1');
const under = (ca: Ca, spec = first): Promise<HealthyFleet> => healthyFleet(spec, Date.now(), { ca });

let company: HealthyFleet;
let generated: HealthyFleet;
beforeAll(async () => {
  pki.issue('root');
  pki.issue('policy', { by: 'root', days: 150 });
  const constraints = 'nameConstraints=critical,excluded;DNS:example.org';
  pki.issue('first', { by: 'policy', days: 200, extensions: [...CA_EXTENSIONS, constraints] });
  pki.issue('second', { by: 'root' });
  [company, generated] = await Promise.all([under(pki.ca('first')), healthyFleet(plain, Date.now())]);
});
afterAll(() => pki.remove());

const factsOf = (observed: Seen, name = 'cp1') => observed.machines[name]?.facts ?? expect.fail(name);
const namesIn = (pem = ''): readonly string[] => certificatesIn(pem).map((one) => inspectCertificate(one).commonName);
const stepsOf = (spec: ClusterSpec, observed: Seen) => makePlan(spec, observed, PHASES).flatMap(({ steps }) => steps);
const rootCaFile = (observed: Seen) =>
  /--root-ca-file=([^"]+)/.exec(JSON.stringify(controllerManagerPod(first, factsOf(observed))))?.[1];
const contentsOf = ({ material }: HealthyFleet): SharedContents => byPath(sharedFiles(material));

describe('the files of a cluster', () => {
  it('trust the intermediate alone; the API server presents the chain, and pods get the root', () => {
    const { certificates } = factsOf(company.observed);
    expect(namesIn(certificates[CA])).toEqual(['first']);
    expect(namesIn(factsOf(company.observed, 'w1').certificates[CA])).toEqual(['first']);
    expect(namesIn(certificates[API])).toEqual(['kube-apiserver', 'first', 'policy']);
    expect([rootCaFile(company.observed), rootCaFile(generated.observed)]).toEqual([CHAIN, CA]);
  });

  it('need no change, and no file of this host', () => {
    expect(stepsOf(first, company.observed)).toEqual([]);
    expect(checkCompanyCas.plan(first, company.observed)).toEqual([]);
    expect(checkCompanyCas.plan(first, absentCluster(first))).toHaveLength(1);
    expect(checkCompanyCas.plan(plain, absentCluster(plain))).toEqual([]);
  });

  it('end with their CA, and are not issued again and again in its last month', () => {
    const { certificates } = factsOf(company.observed);
    expect(inspectCertificate(certificates[API] ?? '').notAfter).toEqual(
      inspectCertificate(pki.read('first.crt')).notAfter,
    );
    expect(certificatesToIssue(first, cp1, certificates, Date.now() + 190 * DAY_MS)).toEqual([]);
  });

  it('get back a chain that kubeadm has dropped', () => {
    const seen = withFacts(company.observed, 'cp1', ({ certificates }) => ({
      certificates: { ...certificates, [API]: certificatesIn(certificates[API] ?? '')[0] ?? '' },
    }));
    expect(stepsOf(first, seen)).toMatchObject([
      { id: 'cp1/certificates', why: 'not followed by the chain of its CA' },
    ]);
  });

  it('include the chain on a control plane that lacks it', () => {
    const seen = withFacts(company.observed, 'cp2', ({ files: { [CHAIN]: _lost, ...files } }) => ({ files }));
    expect(stepsOf(first, seen)).toMatchObject([{ title: "write the cluster's CAs and keys (1 file)" }]);
  });

  it('let the node-local load balancer of a new worker verify the API servers', () => {
    const w1 = machineOf(first, 'w1');
    const machines = { ...company.observed.machines, w1: absentCluster(first).machines.w1 ?? expect.fail() };
    const steps = nodeBalancerSteps(first, { ...company.observed, machines }, [w1]);
    expect(steps.map(({ id }) => id)).toEqual(['w1/authority', 'w1/node-balancer-trust', 'w1/node-balancer']);
    const config = nodeBalancerConfig(nodeInput(first, w1, factsOf(company.observed, 'w1')));
    expect(config).toContain(`ca-file ${NODE_TRUST_ANCHORS_PATH} `);
  });

  it('get no name that the running CA may not sign', async () => {
    await refuseNewNames({ ...first, certSANs: ['api.example.com'] }, company.observed);
    const refused = refuseNewNames({ ...first, certSANs: ['api.example.org'] }, company.observed);
    await expect(refused).rejects.toThrow(/CN=first" exclude api\.example\.org$/);
  });
});

describe('what is reported', () => {
  it("certs list has the chain's earliest end", () => {
    const { certificates } = factsOf(company.observed);
    const { rows } = certificateInventory(first, { machine: cp1, certificates, served: [] }, Date.now());
    expect(rows.filter(({ name }) => name.startsWith('ca'))).toMatchObject([
      { name: 'ca-chain', kind: 'authority', subject: 'O=Example, CN=policy', daysLeft: 149 },
      { name: 'ca', authority: 'O=Example, CN=policy', daysLeft: 199 },
    ]);
  });

  it('status names it 90 days ahead', () => {
    const notesIn = (days: number) =>
      caNotes(first, { ...company.observed, takenAtMs: Date.now() + days * DAY_MS }).map(noteOf);
    expect(notesIn(59)).toEqual([]);
    expect(notesIn(61)).toMatchObject([
      { id: 'ca-expiring', text: expect.stringContaining('CN=policy" expires in 88 days') },
    ]);
  });

  it('a CA of cluster.yaml that is not in use, which up leaves alone', () => {
    const differs = [{ id: 'ca-differs', fix: 'quorate certs rotate-ca' }];
    expect(
      caNotes(second, { ...company.observed, namedCas: { ca: pki.read('second.chain') } }).map(noteOf),
    ).toMatchObject(differs);
    expect(caNotes(first, { ...company.observed, namedCas: { ca: pki.read('first.chain') } }).map(noteOf)).toEqual([]);
    expect(caNotes(first, generated.observed).map(noteOf)).toMatchObject(differs);
    expect(caNotes(plain, company.observed).map(noteOf)).toMatchObject([
      { text: expect.stringContaining('has no spec.pki.ca') },
    ]);
    const ids = stepsOf(first, facing(first, generated.observed)).map(({ id }) => id);
    expect(ids.filter((id) => /authorities|certificates/.test(id))).toEqual([]);
  });
});

describe('the next CAs', () => {
  const next = (spec: ClusterSpec, from = company, selfSigned = false) =>
    nextCas(recordingContext(), spec, contentsOf(from), selfSigned);

  it('are those of cluster.yaml, and new self-signed ones for the others', async () => {
    const after = await next(second);
    expect([namesIn(after[CA]), namesIn(after[CHAIN])]).toEqual([['second'], ['second', 'root']]);
    const etcd = certificatePath('etcd/ca');
    expect(isGenerated('etcd/ca', after[etcd] ?? '')).toBe(true);
    expect(after[etcd]).not.toBe(contentsOf(company)[etcd]);
  });

  it("replace a company's CA with a self-signed one only on request", async () => {
    await expect(next(plain)).rejects.toMatchObject({
      code: 'ROTATION_REFUSED',
      hint: expect.stringContaining('--self-signed'),
    });
    await expect(next(plain, await under(pki.ca('root')))).rejects.toThrow("is your company's");
    await expect(next(specOf({ ca: pki.filesOf('gone') }))).rejects.toMatchObject({ code: 'CREDENTIALS_UNREADABLE' });
    await expect(next(second, company, true)).rejects.toThrow('contradicts cluster.yaml');
    expect(namesIn((await next(plain, company, true))[CA])).toEqual(['kubernetes']);
  });

  it('are not the ones in use, and a key that stays is named', async () => {
    await expect(next(first)).rejects.toThrow('already runs under the CA in');
    const ctx = recordingContext();
    await nextCas(ctx, specOf({ ...first.pki, etcdCA: pki.filesOf('second') }), contentsOf(company), false);
    expect(JSON.stringify(ctx.events)).toContain('the cluster CA keeps its key');
  });

  it('take over no CA from another purpose', async () => {
    const swapped = specOf({ ca: pki.filesOf('second'), etcdCA: pki.filesOf('first') });
    await expect(next(swapped)).rejects.toThrow('has the same key as the etcd CA');
  });
});

describe('the stages', () => {
  async function stagesOf(spec: ClusterSpec, from: HealthyFleet, selfSigned = false) {
    const before = contentsOf(from);
    const material = withBothChains({ before, after: await nextCas(recordingContext(), spec, before, selfSigned) });
    return (stage: RotationStage) => {
      const state = { kind: 'authorities', stage } as const;
      const observed = predictObserved(spec, from.observed, state, material);
      return { observed, contents: { ...before, ...stageContents(state, material) } };
    };
  }
  const trustIn = ({ contents, observed }: { contents: SharedContents; observed: Seen }) => [
    namesIn(contents[CA]).join(),
    namesIn(contents[rootCaFile(observed) ?? '']).join(),
  ];

  it.each<[string, () => ReturnType<typeof stagesOf>, string[][]]>([
    [
      'from a self-signed CA',
      () => stagesOf(second, generated),
      [
        ['kubernetes,second', 'kubernetes,second,root'],
        ['second', 'second,root'],
        ['kubernetes', 'kubernetes'],
      ],
    ],
    [
      'to the next intermediate',
      () => stagesOf(second, company),
      [
        ['first,second', 'policy,first,root,second'],
        ['second', 'second,root'],
        ['first', 'policy,first,root'],
      ],
    ],
    [
      'to a self-signed CA',
      () => stagesOf(plain, company, true),
      [
        ['first,kubernetes', 'policy,first,root,kubernetes'],
        ['kubernetes', 'kubernetes'],
        ['first', 'policy,first,root'],
      ],
    ],
  ])('%s keep the root from servers, and give it to pods', async (_way, make, expected) => {
    const at = await make();
    expect([at('trust'), at('distrust'), at('restore')].map(trustIn)).toEqual(expected);
  });

  it('issue nothing for the chain before reissue, and stop reading its file before it goes', async () => {
    const at = await stagesOf(plain, company, true);
    expect(certificatesToIssue(plain, cp1, factsOf(at('trust').observed).certificates, Date.now())).toEqual([]);
    expect(rootCaFile(at('distrust').observed)).toBe(CA);
    expect(at('distrust').contents[CHAIN]).toBe(at('distrust').contents[CA]);
  });

  it('leave backups that restore the signing CA with its own chain', async () => {
    const at = await stagesOf(second, generated);
    expect((await restored(second, at('trust').contents)).cas.ca).toEqual(generated.material.cas.ca);
    expect(namesIn((await restored(second, at('reissue').contents)).cas.ca.chain)).toEqual(['second', 'root']);
  });
});

function restored(spec: ClusterSpec, contents: SharedContents, ctx = recordingContext()) {
  const files = new Map(Object.entries(contents).map(([path, text]) => [path.slice(1), Buffer.from(text)]));
  return archivedKeys(ctx, spec, { files });
}

describe('a restore', () => {
  it('needs no file of this host', async () => {
    expect(await restored(specOf({ ca: pki.filesOf('gone') }), contentsOf(company))).toEqual(company.material);
  });

  it("of external etcd takes etcd's CA from cluster.yaml, or says that it cannot", async () => {
    const fleet = await healthyFleet(plain, Date.now(), { 'etcd/ca': pki.ca('second') });
    const { [keyPath('etcd/ca')]: _key, ...contents } = contentsOf(fleet);
    const named = await restored(specOf({ etcdCA: pki.filesOf('second') }), contents);
    expect(named.cas['etcd/ca'].chain).toBe(pki.ca('second').chain);
    const ctx = recordingContext();
    expect(
      (await restored(specOf({ etcdCA: pki.filesOf('gone') }), contents, ctx)).cas['etcd/ca'].chain,
    ).toBeUndefined();
    expect(JSON.stringify(ctx.events)).toContain('etcd gets a self-signed CA');
  });
});
