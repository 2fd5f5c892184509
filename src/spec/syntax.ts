// The syntax of values in cluster.yaml. Patterns also go to the JSON Schema, so they have no lookahead.
import { isIP, isIPv6 } from 'node:net';
import { IPV4_PATTERN } from './network/cidr.ts';

/** RFC 1123 label (kubernetes.io, "Object Names and IDs"). */
export const LABEL_NAME: RegExp = /^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/;
/** kubernetes.io, "Labels and Selectors". May be empty. */
export const LABEL_VALUE: RegExp = /^([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?$/;
/** RFC 1123 subdomain, without the length limit. */
export const SUBDOMAIN: RegExp = /^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$/;
/** host or host:port */
export const ENDPOINT: RegExp = /^[A-Za-z0-9.-]+(:[0-9]{1,5})?$/;
/** https://HOST[:PORT] */
export const STORE_URL: RegExp = /^https?:\/\/[A-Za-z0-9.-]+(:[0-9]{1,5})?$/;
/** HOST[:PORT] */
export const REGISTRY: RegExp = /^[a-z0-9]([a-z0-9.-]*[a-z0-9])?(:[0-9]{1,5})?$/;
/** HOST[:PORT][/PATH], as image names begin. */
export const REGISTRY_PREFIX: RegExp = /^[a-z0-9]([a-z0-9.-]*[a-z0-9])?(:[0-9]{1,5})?(\/[a-z0-9]+([._-]+[a-z0-9]+)*)*$/;
/** https://HOST[:PORT][/PATH] */
export const MIRROR_URL: RegExp = /^https?:\/\/[A-Za-z0-9.-]+(:[0-9]{1,5})?(\/[A-Za-z0-9._~-]+)*$/;
/** Without characters that are special to a shell or systemd. */
export const PROXY_URL: RegExp = /^https?:\/\/([A-Za-z0-9._~!*+,;=:%-]+@)?[A-Za-z0-9.-]+(:[0-9]{1,5})?\/?$/;
/** proxy.example.com, .example.com, 10.0.0.9 or 10.0.0.0/8. */
export const NO_PROXY: RegExp = /^\.?[A-Za-z0-9-]+(\.[A-Za-z0-9-]+)*(\/[0-9]{1,2})?$/;
/** Debian Policy 5.6.1, but without a final -, which tells apt to remove the package. */
export const PACKAGE_NAME: RegExp = /^[a-z0-9][a-z0-9+.-]*[a-z0-9+]$/;
/** 7d, 36h, 90m, 2w. */
export const RETENTION: RegExp = /^[1-9][0-9]*[mhdw]$/;
export const RETENTION_OR_NONE: RegExp = /^([1-9][0-9]*[mhdw]|none)$/;
const UNIT_SECONDS: Readonly<Record<string, number>> = { m: 60, h: 3600, d: 86_400, w: 604_800 };
export const retentionSeconds = (text: string): number =>
  Number(text.slice(0, -1)) * (UNIT_SECONDS[text.slice(-1)] ?? 0);
/** A public age key: Bech32 with the prefix age (age-encryption.org/v1). */
export const AGE_RECIPIENT: RegExp = /^age1[02-9ac-hj-np-z]{58}$/;
/** A public P-384 key: its SubjectPublicKeyInfo (RFC 5480) in base64, which begins with the name of the curve. */
const P384_RECIPIENT: RegExp = /^MHYwEAYHKoZIzj0CAQYFK4EEACIDYgAE[A-Za-z0-9+/]{128}$/;
export const RECIPIENT: RegExp = new RegExp(`${AGE_RECIPIENT.source}|${P384_RECIPIENT.source}`);
/** Without characters that are special to a shell or systemd. */
export const PLAIN_PATH: RegExp = /^(\/[A-Za-z0-9_.-]+)+$/;
/** docs.aws.amazon.com, "General purpose bucket naming rules". */
export const BUCKET: RegExp = /^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$/;
/** 4GiB or 4Gi */
export const MEMORY: RegExp = /^[0-9]+(\.[0-9]+)?(Mi|Gi|MiB|GiB)$/;
/** v1.36.3 or 1.36.3. */
export const KUBERNETES_VERSION: RegExp = /^v?[0-9]+\.[0-9]+\.[0-9]+$/;
/** A shell's variable. `$(NAME)` belongs to Kubernetes, `${1}` to regular expressions, and `$${NAME}` is escaped. */
export const VARIABLE: RegExp = /(?<!\$)\$\{[A-Za-z_]\w*(?::?[-=?+][^}]*)?\}|^\$[A-Z][A-Z_]*[A-Z][0-9]?(?=$|\/)/;

const MAX_SUBDOMAIN = 253;

export function isSubdomain(text: string): boolean {
  return text.length <= MAX_SUBDOMAIN && SUBDOMAIN.test(text) && text.split('.').every((label) => label.length <= 63);
}

/** An IP address, or a DNS name, perhaps with a leading wildcard. */
export function isCertSAN(text: string): boolean {
  if (isIP(text) !== 0) return true;
  // 10.0.0.300 is a wrong address, although kubeadm accepts it as a name.
  return !/^[0-9.]+$/.test(text) && isSubdomain(text.startsWith('*.') ? text.slice(2) : text);
}

/** A key of a label or taint: name or example.com/name. */
export function isQualifiedName(key: string): boolean {
  const parts = key.split('/');
  if (parts.length > 2) return false;
  const name = parts.at(-1) ?? '';
  const prefix = parts.length === 2 ? parts[0] : undefined;
  return name !== '' && LABEL_VALUE.test(name) && (prefix === undefined || isSubdomain(prefix));
}

/** Bytes; undefined if the text is not a memory size. */
export function parseMemory(text: string): number | undefined {
  if (!MEMORY.test(text)) return undefined;
  const unit = text.includes('G') ? 2 ** 30 : 2 ** 20;
  return Math.round(Number.parseFloat(text) * unit);
}

/** Of a pod, in Kubernetes' units. Without the others, `4m` cannot be taken for four thousandths of a byte. */
export const MEMORY_LIMIT: RegExp = /^(?:none|[0-9]+(?:\.[0-9]+)?[MG]i)$/;

/** The nearest valid name; may be empty. */
export function toLabelName(text: string): string {
  return text
    .toLowerCase()
    .replace(/[^a-z0-9]+/g, '-')
    .slice(0, 63)
    .replace(/^-+|-+$/g, '');
}

/** Patterns of fields with addresses. */
export const ADDRESS_PATTERNS: ReadonlySet<string> = new Set(
  [IPV4_PATTERN, ENDPOINT, STORE_URL, REGISTRY_PREFIX, MIRROR_URL, PROXY_URL, NO_PROXY].map(({ source }) => source),
);

export const IPV6_UNSUPPORTED = 'which this release does not support';

/** True for 2001:db8::10, [2001:db8::10]:6443 and fd00::/56, also beside IPv4. */
export function hasIPv6(text: string): boolean {
  const parts = text.split(/[\s,]+/).map((part) => part.replace(/^https?:\/\//, '').replace(/\/.*$/, ''));
  return parts.some((part) => isIPv6(part.replace(/^\[(.*)\](?::[0-9]*)?$/, '$1')));
}

export function splitEndpoint(text: string): { host: string; port?: number } {
  const colon = text.lastIndexOf(':');
  return colon < 0 ? { host: text } : { host: text.slice(0, colon), port: Number(text.slice(colon + 1)) };
}
