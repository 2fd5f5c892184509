// Unquoted YAML values as Kubernetes and Helm read them: mostly YAML 1.1, with the numbers of Go.

const TRUE = /^(?:[yY]|[Yy]es|YES|[Oo]n|ON|[Tt]rue|TRUE)$/;
const FALSE = /^(?:[nN]|[Nn]o|NO|[Oo]ff|OFF|[Ff]alse|FALSE)$/;
const NULL = /^(?:|~|[Nn]ull|NULL)$/;
const INTEGER = /^([-+]?)(0x[0-9a-f]+|0b[01]+|0o?[0-7]+|0|[1-9][0-9]*)$/i;
const FLOAT = /^[-+]?(?:\.[0-9]+|[0-9]+(?:\.[0-9]*)?)(?:e[-+]?[0-9]+)?$/i;

/** Dates and numbers of base 60 stay text, unlike in YAML 1.1. */
export function readAsKubernetes(text: string): string | number | boolean | null {
  if (NULL.test(text)) return null;
  if (TRUE.test(text) || FALSE.test(text)) return TRUE.test(text);
  if (/^[-+]?\.(?:inf|Inf|INF)$/.test(text)) return text.startsWith('-') ? -Infinity : Infinity;
  if (/^\.(?:nan|NaN|NAN)$/.test(text)) return Number.NaN;
  if (!/^[-+.0-9]/.test(text)) return text;
  // After a leading dot, an underscore counts only between two digits.
  const digits = text.replace(text.startsWith('.') ? /(?<=[0-9])_(?=[0-9])/g : /_/g, '');
  const number = integerOf(digits) ?? (FLOAT.test(digits) ? Number(digits) : Number.NaN);
  return Number.isFinite(number) ? number : text;
}

/** Undefined beyond 64 bits. */
function integerOf(text: string): number | undefined {
  const [, sign, digits] = INTEGER.exec(text.replace(/^0b([-+])(?=[01]+$)/, '$10b')) ?? [];
  if (digits === undefined) return undefined;
  const size = BigInt(digits.replace(/^0(?=[0-7])/, '0o'));
  const limit = sign === '' ? 2n ** 64n - 1n : 2n ** 63n - (sign === '+' ? 1n : 0n);
  return size > limit ? undefined : Number(sign === '-' ? -size : size);
}
