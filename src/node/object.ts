import { writeYaml } from '../core/formats/yaml.ts';

/** As sent to the API. */
export interface KubeObject {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly labels?: Readonly<Record<string, string>>;
    readonly annotations?: Readonly<Record<string, string>>;
  };
  readonly [field: string]: unknown;
}

/** By their JSON. A plan renders the same files in several phases and for many machines, and YAML is slow to write. */
const written = new Map<string, string>();
const MOST_WRITTEN = 200;

/** Keys are sorted, so equal content has equal digests. */
export function toYaml(value: unknown): string {
  const key = JSON.stringify(value);
  const text = written.get(key) ?? writeYaml(value, { sortKeys: true });
  if (written.size >= MOST_WRITTEN) written.clear();
  written.set(key, text);
  return text;
}
