// Remembers devices that do not switch the machine that cluster.yaml gives them. Such a device may switch another one.
import { type Records, removeRecordCommand } from './records.ts';
import type { PowerSwitch } from './switching.ts';

/** The switches that may be used, and why the others are recorded as wrong. */
export function excludeWrongDevices(
  records: Records,
  node: string,
  switches: readonly PowerSwitch[],
): { readonly usable: readonly PowerSwitch[]; readonly whyWrong?: string } {
  const proofOf = ({ deviceId = '' }: PowerSwitch) => records.get('wrong', node)?.proofs[deviceId];
  const reasons = switches.flatMap((one) => {
    const proof = proofOf(one);
    return proof === undefined ? [] : `${one.title} is not used, because it has reported "off", but ${proof}`;
  });
  return { usable: switches.filter((one) => proofOf(one) === undefined), whyWrong: reasons.join('; ') || undefined };
}

export const wrongDeviceHint = (node: string): string =>
  `correct its options in cluster.yaml, or after recabling run: ${removeRecordCommand('wrong', node)}`;

/** `proofs`: by device ID, what showed that the machine ran. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function recordWrong(
  records: Records,
  node: string,
  proofs: Readonly<Record<string, string>>,
): Promise<void> {
  await records.write('wrong', node, { proofs: { ...records.get('wrong', node)?.proofs, ...proofs } });
  // Once a person has removed the record, old evidence must not bring it back.
  await records.remove('cut', node);
}

/** Records a device as wrong if the machine has the boot ID from before its power cut. Throws like recordWrong. */
export async function recordUnchangedBootId(records: Records, node: string, bootId: string): Promise<void> {
  const cut = records.get('cut', node);
  if (cut?.bootId === bootId) await recordWrong(records, node, { [cut.deviceId]: 'the machine kept its boot ID' });
}
