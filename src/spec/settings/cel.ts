// The CEL expressions of rollingUpdate.waitFor. The library is loaded only for a run or a file that has one.
import type { Environment } from '@marcbachmann/cel-js';
import { messageOf } from '../../core/errors.ts';
import { firstLine } from '../../core/text.ts';

/** Flux names an object's top-level fields, tuppr the `object`, and Kubernetes `self`. */
const FIELDS = ['apiVersion', 'kind', 'metadata', 'spec', 'status', 'data'] as const;
export const CEL_VARIABLES: readonly string[] = ['object', 'self', ...FIELDS];

let environment: Environment | undefined;

export async function loadCel(): Promise<Environment> {
  const library = await import('@marcbachmann/cel-js');
  environment ??= CEL_VARIABLES.reduce(
    (known, name) => known.registerVariable(name, 'dyn'),
    new library.Environment({ enableOptionalTypes: true, homogeneousAggregateLiterals: false }),
  );
  return environment;
}

/** Why an expression can never be true. Finds nothing until loadCel has been called. */
export function expressionProblem(expression: string): string | undefined {
  if (environment === undefined) return undefined;
  const { valid, type, error } = environment.check(expression);
  if (!valid) return firstLine(messageOf(error));
  return type === 'bool' || type === 'dyn' ? undefined : `its result has the type ${type}, not bool`;
}

/** true, or why the expression does not hold for an object. */
export type Predicate = (object: object) => true | string;

export async function compileExpression(expression: string): Promise<Predicate> {
  const known = await loadCel();
  let program: ReturnType<Environment['parse']> | undefined;
  return (object) => {
    try {
      program ??= known.parse(expression);
      const self = withIntegers(object) as Readonly<Record<string, unknown>>;
      // An object has no status until its controller has seen it, and has(status.x) must work then too.
      const fields = Object.fromEntries(FIELDS.map((name) => [name, self[name] ?? {}]));
      const result: unknown = program({ ...fields, object: self, self });
      return result === true || (result === false ? 'the expression is false' : 'the result is not a bool');
    } catch (error) {
      return `the expression cannot be evaluated: ${firstLine(messageOf(error))}`;
    }
  };
}

/** CEL has no arithmetic between int and double, and Kubernetes' whole numbers are ints. */
function withIntegers(value: unknown): unknown {
  if (typeof value === 'number') return Number.isSafeInteger(value) ? BigInt(value) : value;
  if (Array.isArray(value)) return value.map(withIntegers);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, withIntegers(inner)]));
}
