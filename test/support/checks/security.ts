// `quorate security check`, as a script reads it.
import { quorate } from '../cli.ts';

interface Control {
  readonly cis: string;
  readonly owner: string;
  readonly state: string;
  readonly evidence: readonly { readonly found: string; readonly machines?: readonly string[] }[];
  readonly fixes: readonly string[];
}

interface Report {
  readonly counts: Readonly<Record<string, number>>;
  readonly silent: readonly object[];
  readonly controls: readonly Control[];
}

export async function securityCheck(
  file: string,
  ...args: readonly string[]
): Promise<{ readonly exitCode: number; readonly report: Report }> {
  const { exitCode, stdout } = await quorate(['security', 'check', ...args, '-f', file, '-o', 'json']);
  return { exitCode, report: JSON.parse(stdout) as Report };
}

/** The controls that failed or could not be checked. */
export function notPassed({ controls }: Report): readonly Control[] {
  return controls.filter(({ state }) => state === 'failed' || state === 'unknown');
}
