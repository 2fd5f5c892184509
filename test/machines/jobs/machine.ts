// A control plane as a directory, with the real `job` script and unit files. The jobs themselves only log what they do.
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { JOB_NAMES, JOB_PATH, type JobName, type JobRecord, jobService } from '../../../src/node/facts/jobs.ts';
import { backup } from '../../../src/node/jobs/backup.ts';
import { defragmentation } from '../../../src/node/jobs/defragmentation.ts';
import { jobRetries } from '../../../src/node/jobs/job-retries.ts';
import { certificateRenewal } from '../../../src/node/jobs/renewal.ts';
import { JOBS_DIR, SCRIPTS_DIR } from '../../../src/node/paths.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { filesOn, machineOf } from '../../unit/node/helpers.ts';

const spec = makeSpec();

/** It lasts while the file `hold` exists, and fails if the file `fault` does. */
const JOB = `#!/bin/sh
[ "$1" != has-wrong-key ] || exec test -e "$ROOT/wrong-key"
trap 'echo "\${ROOT##*/} stopped" >> "$ROOT/../log"; exit 1' TERM
echo "\${ROOT##*/} begins\${QUORATE_JOB_IS_RETRY:+ a retry}" >> "$ROOT/../log"
while [ -e "$ROOT/hold" ]; do sleep 0.1; done
echo "\${ROOT##*/} ends" >> "$ROOT/../log"
[ ! -e "$ROOT/fault" ]
`;

export interface Etcd {
  readonly url: string;
  /** The directory with etcdctl. */
  readonly tools: string;
}

export class JobMachine {
  /** What its scripts have printed. */
  output = '';
  private readonly root: string;
  private readonly tools: string;

  constructor(directory: string, name: string, etcd: Etcd) {
    this.root = join(directory, name);
    this.tools = etcd.tools;
    const files = filesOn(spec, machineOf(spec, name), jobRetries, backup, certificateRenewal, defragmentation);
    for (const { path, content } of files) {
      const text = String(content)
        .replace(/(?<==| |-)\/(usr\/local|var\/lib|run)\//g, `${this.root}/$1/`)
        .replace(/^(ETCD_(?:CACERT|CERT|KEY)=).*/gm, '$1')
        .replace(/^(ETCD_ENDPOINTS=).*/m, `$1${etcd.url}`);
      this.put(path, text);
    }
    for (const job of JOB_NAMES) this.put(`${SCRIPTS_DIR}/${job}`, JOB);
    this.put('bin/systemctl', readFileSync(join(import.meta.dirname, 'systemctl.sh'), 'utf8'));
    this.boot();
  }

  put(path: string, text = ''): void {
    mkdirSync(dirname(join(this.root, path)), { recursive: true });
    writeFileSync(join(this.root, path), text, { mode: 0o755 });
  }

  remove(path: string): void {
    rmSync(join(this.root, path), { recursive: true, force: true });
  }

  /** As an operator does. Resolves to the exit code. */
  start(job: JobName): Promise<number | undefined> {
    return this.run('systemctl', 'start', jobService(job));
  }

  startByTimer(job: JobName): Promise<number | undefined> {
    this.put(`run/quorate-${job}.timer.fired`);
    return this.start(job);
  }

  /** One run of quorate-retry-jobs.service. */
  tick(): Promise<number | undefined> {
    return this.run(join(this.root, JOB_PATH), 'retry');
  }

  record(job: JobName): JobRecord | undefined {
    const path = join(this.root, JOBS_DIR, `${job}.json`);
    return existsSync(path) ? (JSON.parse(readFileSync(path, 'utf8')) as JobRecord) : undefined;
  }

  /** Moves the time of a pending retry. */
  makeDue(job: JobName, retryAt = '2020-01-01T00:00:00Z'): void {
    const record = this.record(job);
    if (record?.retryAt !== undefined) this.put(`${JOBS_DIR}/${job}.json`, JSON.stringify({ ...record, retryAt }));
  }

  /** Leaves a due retry, whose cause is gone. */
  async failOnce(job: JobName): Promise<void> {
    this.put('fault');
    await this.start(job);
    this.remove('fault');
    this.makeDue(job);
  }

  /** Kills every process, and boots with an empty /run. */
  cutPower(): void {
    for (const group of readFileSync(join(this.root, 'run/groups'), 'utf8').split('\n').filter(Boolean)) {
      try {
        process.kill(-Number(group), 'SIGKILL');
      } catch {
        // It has ended by itself.
      }
    }
    this.boot();
  }

  private boot(): void {
    this.remove('run');
    this.put('run/groups');
    mkdirSync(join(this.root, 'run/quorate-retry-jobs'));
  }

  private async run(program: string, ...args: readonly string[]): Promise<number | undefined> {
    const env = { ROOT: this.root, PATH: `${this.root}/bin:${this.tools}:${process.env.PATH}` };
    const child = execa(program, args, { env, detached: true, reject: false, all: true });
    writeFileSync(join(this.root, 'run/groups'), `${child.pid}\n`, { flag: 'a' });
    child.all.on('data', (chunk) => {
      this.output += chunk;
    });
    return (await child).exitCode;
  }
}
