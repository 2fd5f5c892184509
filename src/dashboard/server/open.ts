// Watches a cluster, and serves the dashboard for it.
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import { runtimeDir } from '../../core/files/paths.ts';
import { createScratchDir } from '../../core/files/scratch.ts';
import { runCommand } from '../../core/processes/command.ts';
import { followConnections } from '../monitor/connections.ts';
import type { Watch } from '../monitor/watch.ts';
import { readAssets } from './assets.ts';
import { type ListenOptions, refuseExposedAddress, startDashboard } from './listen.ts';
import { type DrillCommand, drillStarter } from './start-drill.ts';
import { storedRecords } from './stored-records.ts';

export interface DashboardOptions {
  readonly listen: ListenOptions;
  /** Absent: the page cannot start drills. */
  readonly drillCommand?: DrillCommand;
}

export interface OpenDashboard {
  /** The URLs, including the token. */
  readonly urls: readonly string[];
  /** Opens a browser on this host. Failures are warnings. */
  openBrowser(): Promise<void>;
  close(): Promise<void>;
}

/** Throws the errors of `watch` and startDashboard. */
export async function openDashboard(
  ctx: Context,
  watch: () => Promise<Watch>,
  { listen, drillCommand }: DashboardOptions,
): Promise<OpenDashboard> {
  refuseExposedAddress(listen, drillCommand !== undefined);
  const assets = await readAssets();
  const source = await watch();
  const spec = () => source.fleet().spec;
  const startDrill = drillCommand === undefined ? undefined : drillStarter(spec, drillCommand);
  const records = storedRecords(ctx, spec, startDrill);
  const connections = followConnections(ctx, source.fleet);
  const parts = { cluster: spec().name, source, records, assets, connections };
  try {
    const { url, urls, token, close } = await startDashboard(parts, listen);
    ctx.redactor.add(token);
    return {
      urls,
      openBrowser: () => openBrowser(ctx, url),
      close: async () => {
        source.close();
        connections.close();
        await close();
      },
    };
  } catch (error) {
    source.close();
    throw error;
  }
}

/** Everybody on a host can read command lines, so the browser gets a file that only this user can read. */
async function openBrowser(ctx: Context, url: string): Promise<void> {
  const scratch = await createScratchDir(join(runtimeDir(), 'dashboard'), 'open');
  const path = join(scratch.path, 'dashboard.html');
  await writeFile(path, `<!doctype html><meta http-equiv="refresh" content="0; url=${url}">\n`, { mode: 0o600 });
  try {
    await runCommand(ctx, [process.platform === 'darwin' ? 'open' : 'xdg-open', path], { timeoutMs: 10_000 });
  } catch (error) {
    ctx.emit('warning', { text: `cannot open a browser: ${messageOf(error)}` });
  }
}
