// recorded.json.br has the output of describe-host.sh on a cluster from `init`: healthy, and with one fault at a time.
import { readFileSync } from 'node:fs';
import { brotliDecompressSync } from 'node:zlib';
import type { MachineFacts } from '../../../../src/node/facts/facts.ts';
import { EMPTY_LAYOUT } from '../../../../src/node/facts/layout.ts';

export type Recorded = { readonly facts: MachineFacts; readonly output: string };

/** The recording has only the facts that a comparison read at the time. */
const withDefaults = (key: string, value: object) =>
  key === 'facts' ? { layout: EMPTY_LAYOUT, binaries: {}, ...value } : value;

export const { healthy, broken } = JSON.parse(
  brotliDecompressSync(readFileSync(new URL('recorded.json.br', import.meta.url))).toString(),
  withDefaults,
) as Record<'healthy' | 'broken', Record<string, Recorded>>;
