import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { downloadPackages } from '../../../../src/artifacts/download/apt.ts';
import { recordingContext, useSandbox } from '../support/sandbox.ts';

describe('packages from this host', () => {
  const sandbox = useSandbox();
  afterEach(() => vi.unstubAllEnvs());

  /** Puts an apt-get into PATH that is this script. `$archives` is where packages belong. */
  function download(script: string) {
    const programs = join(sandbox.dir, 'bin');
    const archives = join(sandbox.dir, 'archives');
    mkdirSync(programs, { recursive: true });
    writeFileSync(join(programs, 'apt-get'), `#!/bin/sh\narchives=${archives}\n${script}\n`);
    chmodSync(join(programs, 'apt-get'), 0o755);
    vi.stubEnv('PATH', `${programs}:${process.env.PATH}`);
    const paths = { root: sandbox.dir, archives, status: join(sandbox.dir, 'status') };
    return downloadPackages(recordingContext().ctx, paths, ['jq']);
  }

  it('are all files that apt has downloaded, its old lists being good enough', async () => {
    const names = await download(`
      case "$*" in *update*) echo 'W: Failed to fetch x' >&2; exit 100 ;; esac
      touch "$archives/libjq1_1_amd64.deb" "$archives/jq_1_amd64.deb" "$archives/lock"`);
    expect(names).toEqual(['jq_1_amd64.deb', 'libjq1_1_amd64.deb']);
  });

  it('fail with the unreachable mirror named first if they cannot be downloaded', async () => {
    const failing = download(`
      case "$*" in
      *update*) printf '%s\\n' 'W: Failed to fetch http://mirror.example  no route' 'W: Some files were ignored' >&2 ;;
      *) echo 'E: Unable to locate package jq' >&2; exit 100 ;;
      esac`);
    await expect(failing).rejects.toMatchObject({
      code: 'COMMAND_FAILED',
      message: expect.stringMatching(
        /^W: Failed to fetch http:\/\/mirror.example {2}no route\napt-get install .* jq exited .*\n.*locate package jq$/,
      ),
    });
  });
});
