// CAs and certificates that fixtures share. Issuing those of one cluster takes about a second.
import { silentContext } from '../../../src/core/context.ts';
import type { FileContent } from '../../../src/core/files/file.ts';
import type { ExpectedCertificate } from '../../../src/pki/expected.ts';
import { issueCertificates } from '../../../src/pki/issue.ts';
import { generateSharedMaterial, type SharedMaterial } from '../../../src/pki/shared.ts';
import type { ClusterSpec } from '../../../src/spec/types.ts';

const materials = new Map<string, Promise<SharedMaterial>>();
const certificates = new Map<string, Promise<readonly FileContent[]>>();

/** Clusters of one name and age have the same CAs and keys. */
export function materialOf(spec: ClusterSpec, nowMs: number): Promise<SharedMaterial> {
  return once(materials, [spec.name, nowMs], () => generateSharedMaterial(silentContext(), nowMs));
}

/** Like issueCertificates, but equal requests get the same files. */
export function issueOnce(
  material: SharedMaterial,
  spec: ClusterSpec,
  wanted: readonly ExpectedCertificate[],
  nowMs: number,
): Promise<readonly FileContent[]> {
  const inputs = [material.cas, spec.name, spec.endpoint.url, wanted, nowMs];
  return once(certificates, inputs, () => issueCertificates(material, spec, wanted, { nowMs }));
}

function once<T>(known: Map<string, T>, inputs: readonly unknown[], make: () => T): T {
  const key = JSON.stringify(inputs);
  const value = known.get(key) ?? make();
  known.set(key, value);
  return value;
}
