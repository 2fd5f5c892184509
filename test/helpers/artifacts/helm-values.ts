// Texts for a chart's values, and what quorate makes of them in cluster.yaml.
import { parseSpec } from '../../../src/spec/load.ts';
import type { SpecProblem } from '../../../src/spec/problem.ts';
import { clusterText } from '../spec/follow-fix.ts';

/** As a restore reads them. Each warning is an error of `up`. */
export function inlineValues(text: string): { readonly values: unknown; readonly warnings: readonly SpecProblem[] } {
  const indented = text.replace(/^/gm, '        ');
  const file = clusterText(`addons:\n  - name: a\n    chart: ./a\n    values:\n${indented}`);
  const { spec, warnings } = parseSpec(file, 'cluster.yaml', { misread: 'allow' });
  return { values: spec.addons?.[0]?.values, warnings };
}

const words = (text: string): readonly string[] => text.trim().split(/\s+/);

/** Helm and YAML 1.2 disagree on these. */
export const DIFFERENT: readonly string[] = words(`
  y Y yes Yes YES on On ON n N no No NO off Off OFF
  0644 -010 +0755 0123456 0O17 -0o17 0X1f -0x1F 0x_1F 0b101 -0b11 0b-1 1_000 1_ 1_0.5 .5_0 1e1_0 2024_01_31
  1e999 0xFFFFFFFFFFFFFFFFF`);

/** They agree on these, although YAML 1.1 has a type for many of them. */
export const SAME: readonly string[] = words(`
  true True TRUE false False FALSE yEs oN nO none ~ null Null NULL nULL = 0 -0 +1 00 007 089 0o644 0x1F 1.10 1. .5 1e3
  1E-2 _1 ._5 1:30 190:20:30.15 2001-01-01 2001-12-14T21:59:43.10-05:00 1.2.3 10.0.0.1 500m 0b2 0x "no" '0644'`);
