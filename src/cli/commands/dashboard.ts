import { resolve } from 'node:path';
import { InvalidArgumentError, Option } from 'commander';
import { openDashboard } from '../../dashboard/server/open.ts';
import { API_VERSION, type CommandDefinition, type Invocation, type Session } from '../command.ts';
import type { GlobalOptions } from '../options/global-options.ts';
import { abortOnSignals } from '../signals.ts';
import { watchUntilFirstSample } from '../waits/first-sample.ts';

export const command: CommandDefinition = {
  kind: 'Dashboard',
  description:
    'Serves a page on this host that shows whether the cluster survives the next failure: its machines, charts, certificates, backups, runs and drills. It prints an address with a token; the page does not open without it. The page is read-only unless you pass --allow-drills. Nothing is installed in the cluster, and nothing leaves this host. Ctrl-C stops it. docs/guides/dashboard.md explains how to reach it from another host, and what load it causes.',
  examples: [
    ['quorate dashboard', 'then open the address that it prints'],
    ['quorate dashboard --allow-drills', 'the page can also start drills; they continue after the dashboard stops'],
    ['ssh -L 7867:127.0.0.1:7867 HOST', 'on your own computer, if quorate runs on HOST'],
  ],
  takes: ['cluster'],
  isInteractive: true,
  options: [
    new Option('--port <number>', 'the port to listen on (default: 7867, or a free one)').argParser(parsePort),
    new Option('--bind <address>', 'the address to listen on').default('127.0.0.1'),
    new Option('--insecure-bind', 'allow an address that other hosts can reach: the page is not encrypted'),
    new Option('--allow-drills', 'let the page start drills; only on a loopback address'),
    new Option('--open', "open the page in this host's browser"),
  ],
};

function parsePort(text: string): number {
  if (/^\d{1,5}$/.test(text) && Number(text) < 65_536) return Number(text);
  throw new InvalidArgumentError('Expected a port from 0 to 65535; 0 picks a free port.');
}

interface Flags {
  readonly port?: number;
  readonly bind: string;
  readonly insecureBind?: boolean;
  readonly allowDrills?: boolean;
  readonly open?: boolean;
}

export async function run(session: Session, { options }: Invocation<Flags>): Promise<number> {
  const { port, bind: address, insecureBind: mayBeReached = false, allowDrills = false, open = false } = options;
  using stop = abortOnSignals();
  const signal = AbortSignal.any([session.ctx.signal, stop.signal]);
  const start = () => watchUntilFirstSample(session, stop.signal);
  try {
    const served = await openDashboard(session.ctx, start, {
      listen: { mayBeReached, address, ...(port === undefined ? {} : { port }) },
      ...(allowDrills ? { drillCommand: drillCommandOf(session.options) } : {}),
    });
    announce(session, served.urls, allowDrills);
    if (open) await served.openBrowser();
    if (!signal.aborted) await new Promise((end) => signal.addEventListener('abort', end, { once: true }));
    await served.close();
  } catch (error) {
    if (!stop.signal.aborted) throw error;
  }
  return 0;
}

/** Prints the result while the command is still running. */
function announce({ io, options, theme }: Session, urls: readonly string[], mayStartDrills: boolean): void {
  if (options.output === 'json') {
    const [url] = urls;
    io.stdout.write(`${JSON.stringify({ apiVersion: API_VERSION, kind: 'Dashboard', url, urls })}\n`);
    return;
  }
  const may = mayStartDrills ? 'view the cluster and start drills, which inject faults' : 'view the cluster';
  const about = theme.style.dim(`Anyone with this address can ${may}. Ctrl-C stops it.`);
  io.stdout.write(`${[...urls.map(theme.style.bold), about].join('\n')}\n`);
}

/** The command line that runs this quorate again for the same cluster. */
function drillCommandOf({ file, cluster }: GlobalOptions): (scenario: string) => readonly string[] {
  const which = cluster !== undefined ? ['--cluster', cluster] : file !== undefined ? ['--file', resolve(file)] : [];
  const [, program = ''] = process.argv;
  const self = [process.execPath, ...process.execArgv, program];
  return (scenario) => [...self, 'drill', 'run', scenario, '--yes', '--output', 'json', ...which];
}
