// The mesh's part of `quorate certs`. Its certificates are Secrets, so unlike the others they need the API.
import { issueMeshSteps } from '../change/addons/cilium/mesh-certificates.ts';
import type { Phase } from '../change/plan/step.ts';
import type { ClusterCertificates } from '../cluster/certificates/conditions.ts';
import { readMeshCertificates } from '../cluster/cilium/mesh/ca.ts';
import { connectKube } from '../cluster/kube/connect.ts';
import type { Context } from '../core/context.ts';
import { messageOf } from '../core/errors.ts';
import { isUnread } from '../core/reading.ts';
import { firstLine } from '../core/text.ts';
import { throwIfAborted } from '../core/time/wait.ts';
import type { Fleet } from '../machines/fleet.ts';
import { isIssuedBy, tryParseCertificate } from '../pki/inspect.ts';
import { type CertificateRow, certificateFields, type MissingCertificate } from '../pki/inventory.ts';
import {
  MESH_CA,
  MESH_SECRETS,
  type MeshCertificates,
  meshDaysLeft,
  meshLeafProblems,
  meshLeaves,
} from '../pki/mesh.ts';
import { meshOf } from '../spec/network/mesh.ts';
import type { ClusterSpec } from '../spec/types.ts';

/** In place of a machine's name. */
const HOLDER = '(mesh)';

/** Throws only ABORTED. */
export async function surveyMesh(
  ctx: Context,
  fleet: Fleet,
  nowMs: number,
): Promise<Pick<ClusterCertificates, 'secrets' | 'silent'>> {
  if (meshOf(fleet.spec) === undefined) return { silent: [] };
  try {
    return {
      silent: [],
      secrets: [inventory(fleet.spec, await readMeshCertificates(await connectKube(ctx, fleet)), nowMs)],
    };
  } catch (error) {
    throwIfAborted(ctx);
    return { silent: [{ name: HOLDER, reason: firstLine(messageOf(error)) }] };
  }
}

function inventory(
  spec: ClusterSpec,
  found: MeshCertificates,
  nowMs: number,
): { rows: CertificateRow[]; missing: MissingCertificate[] } {
  const rows: CertificateRow[] = [];
  const missing: MissingCertificate[] = [];
  for (const name of MESH_SECRETS) {
    const about = { machine: HOLDER, name, path: `Secret kube-system/${name}` };
    const info = tryParseCertificate(found[name]);
    if (info === undefined) {
      missing.push({ ...about, problems: [{ kind: 'missing', detail: 'not present yet' }] });
      continue;
    }
    const leaf = meshLeaves(spec).find((one) => one.name === name);
    const signer = leaf ? MESH_CA : 'self';
    rows.push({
      ...about,
      ...certificateFields(info, nowMs),
      kind: leaf ? 'leaf' : 'authority',
      authority: isIssuedBy(found[name] ?? '', found[MESH_CA] ?? '') ? signer : info.issuer,
      problems: leaf ? meshLeafProblems(leaf, found, nowMs) : [],
      served: [],
    });
  }
  return { rows, missing };
}

/** Comes after the machines, whose new certificates may bring the API back. */
export function meshRenewalPhase(names: readonly string[] | undefined, withinDays = Number.POSITIVE_INFINITY): Phase {
  return {
    id: 'renew-mesh-certificates',
    title: "Renew the mesh's certificates",
    appliesTo: (spec) => meshOf(spec) !== undefined,
    issuesCertificates: true,
    needs: 'best-effort',
    plan: (spec, { kube, takenAtMs }) => {
      const named = meshLeaves(spec).filter(({ name }) => names?.includes(name) ?? true);
      if (isUnread(kube)) return issueMeshSteps(named, 'their expiry cannot be read until the API is back');
      const chosen = named.filter(
        ({ name }) => meshDaysLeft(name, kube?.meshCertificates ?? {}, takenAtMs) < withinDays,
      );
      return issueMeshSteps(chosen, 'chosen for renewal');
    },
  };
}
