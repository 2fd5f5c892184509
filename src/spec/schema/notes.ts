// What a field of cluster.yaml means for adopted clusters, for RKE2 and for the export.
import * as z from 'zod';

/** The field has no effect there, and the user is told what to use instead. */
export interface Elsewhere {
  readonly instead: string;
  /** A release has accepted the field in adopted clusters, so it gets a warning instead of an error. */
  readonly isTolerated?: true;
}

/** Every field needs `adopted` and `rke2`: its own, or those of a section above it. A test checks that. */
export interface FieldNotes {
  /** `instead`: a file with spec.adopted is refused if it sets the field. */
  readonly adopted?: 'allowed' | Elsewhere;
  /** ignored: without a warning. combined: a rule of rke2/unrendered-settings.ts reads it with other fields. */
  readonly rke2?: 'rendered' | 'ignored' | 'combined' | Elsewhere;
  /** With this value, the field counts as not set. */
  readonly neutral?: unknown;
  /** false: not in the copies on machines and in backups. Of the entries of lists, only machines honour it. */
  readonly isExported?: false;
}

export const IN_KUBEADM: Elsewhere = {
  instead: "set it in kubeadm's configuration: kubectl -n kube-system edit configmap kubeadm-config",
};
export const IN_RUNTIME: Elsewhere = { instead: 'configure the container runtime on the machines' };
export const IN_PROVISIONING: Elsewhere = { instead: 'the image or the provisioning of the machines' };

/** Not in zod's metadata, which goes to the JSON Schema. */
const NOTES = new WeakMap<z.core.$ZodType, FieldNotes>();

export function withNotes<T extends z.ZodType>(field: T, notes: FieldNotes): T {
  NOTES.set(field, notes);
  return field;
}

export function notesOf(field: z.core.$ZodType): FieldNotes {
  return NOTES.get(field) ?? {};
}

/** The fields of a section, in their order. A list, a map with free keys and a plain value have none. */
export function fieldsOf(section: z.core.$ZodType): readonly (readonly [name: string, field: z.core.$ZodType])[] {
  if (section instanceof z.ZodOptional || section instanceof z.ZodDefault || section instanceof z.ZodPrefault)
    return fieldsOf(section.unwrap());
  return section instanceof z.ZodObject ? Object.entries(section.shape) : [];
}

export interface NotedField extends FieldNotes {
  /** Below the section. */
  readonly path: readonly string[];
}

/** The outermost fields that have the note, and the innermost ones that lack it. */
export function fieldsWith(note: 'adopted' | 'rke2', section: z.core.$ZodType): readonly NotedField[] {
  return fieldsOf(section).flatMap(([name, field]) => {
    const notes = notesOf(field);
    const below = notes[note] === undefined ? fieldsWith(note, field) : [];
    if (below.length === 0) return [{ ...notes, path: [name] }];
    return below.map((inner) => ({ ...inner, path: [name, ...inner.path] }));
  });
}
