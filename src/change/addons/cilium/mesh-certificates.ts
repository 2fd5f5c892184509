// Stores the mesh's CA in the cluster, and issues certificates from that copy, so that only one run needs the file.

import { createCaFile, readCaFile, readMeshSecret } from '../../../cluster/cilium/mesh/ca.ts';
import { MANAGED_BY } from '../../../cluster/kube/addons.ts';
import { applyObject } from '../../../cluster/kube/objects.ts';
import type { Observed } from '../../../cluster/observed.ts';
import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import { count } from '../../../core/terminal/format.ts';
import { waitFor } from '../../../core/time/wait.ts';
import { type KeyPair, loadCa } from '../../../pki/certificate.ts';
import {
  MESH_CA,
  MESH_RENEW_BELOW_DAYS,
  type MeshLeaf,
  meshDaysLeft,
  meshLeafProblems,
  meshLeaves,
} from '../../../pki/mesh.ts';
import { endsWithCa } from '../../../pki/problems.ts';
import { meshOf } from '../../../spec/network/mesh.ts';
import type { ApiPhase, Step } from '../../plan/step.ts';
import type { Toolbox } from '../../plan/toolbox.ts';
import { refuseForeignAddons } from '../cluster-objects.ts';

const LANE = 'mesh';
/** A new API server creates kube-system only after it has started. */
const API_DEADLINE_MS = 120_000;

export const meshCertificates: ApiPhase = {
  id: 'mesh-certificates',
  title: "Issue the mesh's certificates",
  appliesTo: (spec) => meshOf(spec) !== undefined,
  needs: 'api',
  issuesCertificates: true,
  precheck: refuseForeignAddons,
  plan: (spec, observed) => {
    const [found, nowMs] = [observed.kube?.meshCertificates ?? {}, observed.takenAtMs];
    const first = caSteps(meshOf(spec)?.caFile ?? '', observed);
    if (first.length > 0) return [...first, ...issueMeshSteps(meshLeaves(spec), 'the CA is new to the cluster')];
    const due = meshLeaves(spec).filter(
      (leaf) =>
        meshLeafProblems(leaf, found, nowMs).some(({ kind }) => kind !== 'expiring') ||
        (meshDaysLeft(leaf.name, found, nowMs) < MESH_RENEW_BELOW_DAYS &&
          !endsWithCa(found[leaf.name], found[MESH_CA])),
    );
    const [problem] = due.flatMap((leaf) => meshLeafProblems(leaf, found, nowMs));
    return issueMeshSteps(due, problem?.detail ?? `fewer than ${MESH_RENEW_BELOW_DAYS} days are left`);
  },
};

/** Throws CREDENTIALS_UNREADABLE, PKI_INVALID. */
function caSteps(file: string, { meshCaFile: { certificate, error } = {}, kube, takenAtMs }: Observed): Step[] {
  // An operator's stale file must not bring back a CA that was replaced.
  if (kube?.meshCertificates?.[MESH_CA] !== undefined) return [];
  if (error) throw new QuorateError('CREDENTIALS_UNREADABLE', error.message, { hint: error.hint, data: { file } });
  if (certificate !== undefined && meshDaysLeft(MESH_CA, { [MESH_CA]: certificate }, takenAtMs) < 0)
    throw new QuorateError('PKI_INVALID', `the CA in ${file} has expired`, { hint: 'put a valid CA into the file' });
  const isNew = certificate === undefined;
  const warning =
    isNew && `${file} does not exist, so the mesh gets a new CA; if a peer has one already, copy its file there first`;
  const run: Step['run'] = async (ctx, tools) => {
    if (isNew) await createCaFile(file);
    await store(ctx, tools, MESH_CA, requireCa(await readCaFile(file), file));
  };
  const title = isNew
    ? `create a CA in ${file}, and store it in the cluster`
    : `store the CA of ${file} in the cluster`;
  const why = 'not present yet';
  return [{ id: 'mesh-ca', lane: LANE, title, why, explain: async () => (warning ? [{ warning }] : []), run }];
}

/** At most one step. Cilium and etcd load a new certificate for their next connection. */
export function issueMeshSteps(leaves: readonly MeshLeaf[], why: string): Step[] {
  if (leaves.length === 0) return [];
  const run: Step['run'] = async (ctx, tools) => {
    const ca = requireCa(await readMeshSecret(await tools.startingKube(ctx), MESH_CA), `the Secret ${MESH_CA}`);
    const issue = await loadCa(ca);
    for (const leaf of leaves) await store(ctx, tools, leaf.name, await issue(leaf, Date.now()), ca);
  };
  return [
    { id: 'mesh-leaves', lane: LANE, title: `issue ${count(leaves.length, 'certificate')} for the mesh`, why, run },
  ];
}

function requireCa(ca: KeyPair | undefined, place: string): KeyPair {
  if (ca !== undefined) return ca;
  throw new QuorateError('PKI_INVALID', `the mesh has no CA: ${place} is missing`, { hint: 'run: quorate up' });
}

async function store(ctx: Context, tools: Toolbox, name: string, pair: KeyPair, ca: KeyPair = pair): Promise<void> {
  const encode = (pem: string) => Buffer.from(pem).toString('base64');
  const data = {
    'tls.crt': encode(pair.certificate),
    'tls.key': encode(pair.privateKey),
    'ca.crt': encode(ca.certificate),
  };
  // Admission webhooks can quote the object in their errors.
  ctx.redactor.add(data['tls.key']);
  const metadata = { name, namespace: 'kube-system', labels: MANAGED_BY };
  const secret = { apiVersion: 'v1', kind: 'Secret', metadata, type: 'kubernetes.io/tls', data };
  await waitFor(
    ctx,
    { condition: `Secret ${name} is applied`, deadlineMs: API_DEADLINE_MS, intervalMs: 400 },
    async () => {
      await applyObject(await tools.startingKube(ctx), secret);
      return true;
    },
  );
}
