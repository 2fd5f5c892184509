// The cluster of one walk, and the commands that its operator types.
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type CliResult, mustRun, quorate } from '../../support/cli.ts';
import { type Differences, fromInit } from '../../support/clusters.ts';
import { FIRST_SHAPE, type Shape } from './plan.ts';

const HOSTS: Readonly<Record<string, number>> = { cp1: 11, cp2: 12, cp3: 13, w1: 21 };

export class Cluster {
  readonly name: string;
  readonly directory: string = mkdtempSync(join(tmpdir(), 'quorate-history-'));
  readonly file: string = join(this.directory, 'cluster.yaml');
  readonly #network: string;
  readonly #differences: Differences;
  #shape: Shape = FIRST_SHAPE;

  constructor(seed: number, differences: Differences = {}) {
    this.#differences = differences;
    this.name = `walk${seed % 250}`;
    this.#network = `10.93.${seed % 250}`;
    this.edit(FIRST_SHAPE);
  }

  get shape(): Shape {
    return this.#shape;
  }

  get machines(): readonly string[] {
    return [...this.#shape.planes, ...this.#shape.workers];
  }

  address(name: string): string {
    return `${this.#network}.${HOSTS[name]}`;
  }

  /** Writes cluster.yaml. */
  edit(shape: Shape): void {
    this.#shape = shape;
    const text = fromInit({ name: this.name, subnet: `${this.#network}.0/24`, workers: 1 }, this.#differences, {
      kubelet: { maxPods: 110 - shape.kubeletSetting },
      apiServer: { extraArgs: { 'event-ttl': `${60 + shape.apiSetting}m` } },
      machines: ({ name }) => (this.machines.includes(name) ? {} : undefined),
    });
    writeFileSync(this.file, text);
  }

  /** With the file, and with the answer to the question that the command asks. */
  argv(words: readonly string[]): readonly string[] {
    const typed = words.join(' ');
    if (/^(restore|recover (quorum|split))/.test(typed)) return ['-f', this.file, ...words, '--confirm', this.name];
    const asks = /^(up|down|certs renew|etcd (member|alarms clear)|machine (replace|kill|stop))/.test(typed);
    return ['-f', this.file, ...words, ...(asks ? ['--yes'] : [])];
  }

  run(...words: readonly string[]): Promise<CliResult> {
    return quorate(this.argv(words));
  }

  async must(...words: readonly string[]): Promise<string> {
    return (await mustRun(this.argv(words))).stdout;
  }

  on(machine: string, script: string): Promise<CliResult> {
    return this.run('machine', 'exec', machine, '--', 'bash', '-lc', script);
  }

  mustOn(machine: string, script: string): Promise<string> {
    return this.must('machine', 'exec', machine, '--', 'bash', '-lc', script);
  }
}
