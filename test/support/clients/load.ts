// What every change must keep to while a client reads and writes.
import { expect } from 'vitest';
import { type LoadReport, loadText } from './load-client.ts';
import { startWriting, type Writer } from './writer.ts';

/**
 * Runs `work` under load. Prints what the client saw; fails when a request failed with every retry, or an acknowledged
 * write is lost. `mayFail`: the only API server restarts, so requests fail.
 */
export async function underLoad(
  name: string,
  work: (writer: Pick<Writer, 'use'>) => Promise<void>,
  { mayFail = false } = {},
): Promise<void> {
  const writer = await startWriting(name);
  let report: LoadReport;
  try {
    await work(writer);
  } finally {
    report = await writer.stop();
    process.stdout.write(`${name}, a client through the virtual IP:\n${loadText(report)}\n`);
  }
  await writer.expectNothingLost();
  const failed = Object.entries(report.series).filter(([, { failures }]) => failures > 0 && !mayFail);
  expect(
    failed.map(([series]) => series),
    loadText(report),
  ).toEqual([]);
}
