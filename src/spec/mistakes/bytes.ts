// To Kubernetes, 512m is 512 thousandths of a byte. Docker and Java read it as 512 MiB.
import type { Scalar } from 'yaml';
import { formatPath, misread, type SpecFinding, type SpecPath } from '../problem.ts';
import { parseQuantity } from '../upstream/kinds.ts';
import { assignment } from './fixes.ts';
import { isChartValue } from './readers.ts';

const RESOURCE = '(?:memory|storage|ephemeral-storage|hugepages-\\w+)';
const endingWith = (...fields: readonly string[]): RegExp => new RegExp(` (?:${fields.join('|')})$`);

/** Of a path whose keys are joined with spaces. */
const OF_COMPONENTS = endingWith(
  `(?:kubeReserved|systemReserved|limits) ${RESOURCE}`,
  'eviction(?:Hard|Soft|MinimumReclaim) (?:memory|allocatableMemory|\\w+fs)\\.available',
  'containerLogMaxSize|infoBufferSize|log-\\w+-info-buffer-size(?: \\d+)?',
);
/** Charts pass these to Kubernetes. Their other sizes may be for Java or NGINX. */
const OF_CHARTS = endingWith(
  `(?:limits|requests) ${RESOURCE}`,
  'emptyDir sizeLimit',
  '(?:persistence|persistentVolume) size',
);

/** The API prints 1.2Gi as 1288490188800m, and users paste that. */
const PLAUSIBLE_BYTES = 2 ** 20;

export function checkBytes(path: SpecPath, { value, tag }: Scalar): SpecFinding | undefined {
  const isOfChart = isChartValue(path);
  if (isOfChart ? tag !== undefined || !OF_CHARTS.test(path.join(' ')) : !OF_COMPONENTS.test(path.join(' ')))
    return undefined;
  const bytes = parseQuantity(value) ?? 0;
  const hasSmallUnit = /[num]$/.test(String(value));
  if (bytes <= 0 || bytes >= (hasSmallUnit ? PLAUSIBLE_BYTES : 1)) return undefined;
  const amount = Number.parseFloat(String(value));
  const message = `${formatPath(path)} is ${value}, which Kubernetes reads as ${Number(bytes.toPrecision(6))} bytes`;
  const fix = String(value).endsWith('m')
    ? `write: ${assignment(path, `${amount}Mi`)}`
    : 'write the amount with its unit, such as Mi or Gi';
  return misread(path, message, isOfChart ? `${fix}; if this text is meant, put !!str before it` : fix);
}
