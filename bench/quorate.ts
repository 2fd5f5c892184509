// quorate as its user runs it: the command line in a process of its own, watched from outside.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, openSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import type { Context } from '../src/core/context.ts';
import { QuorateError } from '../src/core/errors.ts';
import { throwIfAborted } from '../src/core/time/wait.ts';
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

export function quorateOf(name: Tool['name'], program: string): Tool {
  const run = (ctx: Context, ...args: readonly string[]) => runQuorate(ctx, [...args, '--yes'], [0], program);
  return {
    name,
    program,
    port: 6443,
    prepare: async (ctx) => {
      // The launcher of a checkout bundles its source first.
      await runQuorate(ctx, ['validate'], [0], program);
      return () => run(ctx, 'up');
    },
    upgrade: (ctx, _fleet, to) => run(ctx, 'upgrade', '--to', to.kubernetesVersion),
    reboot: (ctx, _fleet, machine) => run(ctx, 'machine', 'reboot', machine.name),
  };
}

export const quorate: Tool = quorateOf('quorate', PROGRAM);

export function writeClusterFile(yaml: string): void {
  mkdirSync('dist/bench', { recursive: true });
  writeFileSync(CLUSTER_FILE, yaml);
}

/** Runs a command on CLUSTER_FILE. Throws COMMAND_FAILED, ABORTED. */
export async function runQuorate(
  ctx: Context,
  args: readonly string[],
  exitCodes: readonly number[] = [0],
  program: string = PROGRAM,
): Promise<CommandRun> {
  const start = Date.now();
  const log = openSync(LOG, 'a', 0o600);
  const child = spawn(program, [...args, '--file', CLUSTER_FILE, '--output', 'plain'], { stdio: ['ignore', log, log] });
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
