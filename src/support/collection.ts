// The files of a support bundle while they are collected, and what could not be read.

import { logWithoutSpecs, withoutSpec } from '../cluster/pods/pod-specs.ts';
import { SpecTexts } from '../cluster/pods/spec-texts.ts';
import type { Context } from '../core/context.ts';
import { messageOf } from '../core/errors.ts';
import { writeYaml } from '../core/formats/yaml.ts';
import { masked, type Range, secretRanges } from '../core/secrets/secret-patterns.ts';
import { firstLine } from '../core/text.ts';
import { throwIfAborted } from '../core/time/wait.ts';
import { KnownSecrets } from './known-secrets.ts';

/** Files with messages of the kubelet, the runtime or a controller. */
const REPEATS_PODS =
  /\.log$|^api\/(pods|events|node-events|deployments|daemonsets)\b|^runs\/|^(status|health|recover)\.yaml$/;

export interface Unread {
  readonly what: string;
  readonly why: string;
}

export interface CleanFiles {
  readonly files: ReadonlyMap<string, string>;
  readonly unread: readonly Unread[];
}

export class Collection {
  readonly secrets = new KnownSecrets();
  readonly specs = new SpecTexts();
  readonly #files = new Map<string, string>();
  readonly #unread: Unread[] = [];
  readonly #ctx: Context;

  constructor(ctx: Context) {
    this.#ctx = ctx;
  }

  /** Anything but text is written as YAML. Names can come from machines, and must stay inside the archive. */
  add(name: string, content: string | object): void {
    const clean = (_key: string, value: unknown) => (typeof value === 'string' ? withoutSpec(value) : value);
    const text = typeof content === 'string' ? content : writeYaml(JSON.parse(JSON.stringify(content, clean)));
    const parts = name.split('/').filter((part) => !/^\.*$/.test(part));
    if (text.trim() !== '') this.#files.set(parts.join('/').replace(/[^\w./@+-]/g, '_'), text);
  }

  miss(what: string, why: string): void {
    this.#unread.push({ what, why });
  }

  /** A failure is recorded, and gives undefined. Throws only ABORTED. */
  async attempt<T>(what: string, work: () => Promise<T>): Promise<T | undefined> {
    try {
      return await work();
    } catch (error) {
      throwIfAborted(this.#ctx);
      // Later lines can be the output of a command.
      this.miss(what, firstLine(messageOf(error)).replace(/:$/, ''));
      return undefined;
    }
  }

  /** All searches see the original text: one mask could cut another secret in two. */
  #redact(text: string, more: readonly Range[] = []): string {
    return this.#ctx.redactor.redact(masked(text, [...this.secrets.find(text), ...secretRanges(text), ...more]));
  }

  /** The only way to the files. Call it once all secrets are known. A file that still has one is left out. */
  clean(): CleanFiles {
    const files = new Map<string, string>();
    for (const [name, raw] of [...this.#files].sort(([a], [b]) => (a < b ? -1 : 1))) {
      const own = /\.log$/.test(name) ? logWithoutSpecs(raw) : raw;
      const first = this.#redact(own, REPEATS_PODS.test(name) ? this.specs.find(own) : []);
      // A mask can expose the rest of a word as encoded text.
      const rest = this.secrets.find(first);
      const text = masked(first, rest);
      if (rest.length > 0 && this.secrets.find(text).length > 0)
        this.miss(name, 'it still had a secret after redaction');
      else files.set(masked(name, this.secrets.find(name)), text);
    }
    const unread = this.#unread.map(({ what, why }) => ({ what: this.#redact(what), why: this.#redact(why) }));
    return { files, unread };
  }
}
