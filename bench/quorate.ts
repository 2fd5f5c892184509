// quorate as its user runs it: the command line in a process of its own, watched from outside.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, openSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import type { Context } from '../src/core/context.ts';
import { QuorateError } from '../src/core/errors.ts';
import { throwIfAborted } from '../src/core/wait.ts';
import type { Tool } from './tool.ts';
import { ownCpuMs, peakMemory } from './usage.ts';

const POLL_MS = 50;
export const PROGRAM: string = resolve('quorate');
export const CLUSTER_FILE: string = resolve('dist/bench/cluster.yaml');
const LOG = resolve('dist/bench/quorate.log');

export interface CommandRun {
  readonly exitCode: number;
  readonly totalMs: number;
  /** Of quorate's process, without the processes that it starts. */
  readonly cpuMs: number;
  readonly peakBytes: number;
}

export const quorate: Tool = {
  name: 'quorate',
  port: 6443,
  prepare: async (ctx) => () => runQuorate(ctx, ['up', '--yes']),
  upgrade: (ctx, _fleet, to) => runQuorate(ctx, ['upgrade', '--to', to.kubernetesVersion, '--yes']),
  reboot: (ctx, _fleet, { name }) => runQuorate(ctx, ['machine', 'reboot', name, '--yes']),
};

export function writeClusterFile(yaml: string): void {
  mkdirSync('dist/bench', { recursive: true });
  writeFileSync(CLUSTER_FILE, yaml);
}

/** Runs a command on CLUSTER_FILE. Throws COMMAND_FAILED, ABORTED. */
export async function runQuorate(
  ctx: Context,
  args: readonly string[],
  exitCodes: readonly number[] = [0],
): Promise<CommandRun> {
  const start = Date.now();
  const log = openSync(LOG, 'a', 0o600);
  const child = spawn(PROGRAM, [...args, '--file', CLUSTER_FILE, '--output', 'plain'], { stdio: ['ignore', log, log] });
  closeSync(log);
  const stop = () => child.kill('SIGINT');
  ctx.signal.addEventListener('abort', stop);
  let [peakBytes, cpuMs] = [0, 0];
  const timer = setInterval(() => {
    peakBytes = Math.max(peakBytes, peakMemory(child.pid ?? 0));
    cpuMs = Math.max(cpuMs, ownCpuMs(child.pid ?? 0));
  }, POLL_MS);
  try {
    const [code] = (await once(child, 'exit')) as [number];
    throwIfAborted(ctx);
    if (exitCodes.includes(code)) return { exitCode: code, totalMs: Date.now() - start, cpuMs, peakBytes };
    throw new QuorateError('COMMAND_FAILED', `quorate ${args.join(' ')} exited with ${code}`, {
      hint: `read its output: tail -n 30 ${LOG}`,
    });
  } finally {
    clearInterval(timer);
    ctx.signal.removeEventListener('abort', stop);
  }
}
