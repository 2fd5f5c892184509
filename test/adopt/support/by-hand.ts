// The hosts of this suite, to try things by hand:
// node scripts/run-ts.mjs test/adopt/support/by-hand.ts NAME PREFIX VERB [ARGUMENTS]
import { Hosts } from './hosts.ts';
import { awaitSettled, installPackages } from './kubeadm.ts';
import { makeShape, SHAPES } from './shapes.ts';
import { isCached, VERSIONS } from './software.ts';

const [name = '', prefix = '', verb = '', ...args] = process.argv.slice(2);
const cached = await Promise.all(VERSIONS.map(async (version) => ((await isCached(version)) ? [version] : [])));
const hosts = new Hosts(name, prefix, cached.flat());
const [first = '', ...rest] = args;
const sinceMs = Date.now();

const VERBS: Readonly<Record<string, readonly [string, () => Promise<unknown>]>> = {
  shape: ['LETTER [VERSION]', () => makeShape(hosts, first, rest[0] ?? VERSIONS[0], true)],
  add: ['HOST…', () => hosts.add(...args)],
  packages: ['VERSION HOST…', () => installPackages(hosts, first, ...rest)],
  run: ['HOST COMMAND', async () => process.stdout.write(await hosts.run(first, rest.join(' ')))],
  kill: ['[HOST…]', () => hosts.kill(...args)],
  start: ['[HOST…]', () => hosts.start(...args)],
  resume: ['', () => hosts.start().then(() => awaitSettled(hosts, sinceMs))],
  save: ['LABEL', () => hosts.save(first)],
  reset: ['LABEL', () => hosts.reset(first).then(() => awaitSettled(hosts, sinceMs))],
  destroy: ['HOST…', () => hosts.destroy(first, ...rest)],
  remove: ['', () => hosts.remove()],
};

const [, act] = VERBS[verb] ?? [];
if (act === undefined) {
  for (const [word, [usage]] of Object.entries(VERBS)) process.stderr.write(`NAME PREFIX ${word} ${usage}\n`);
  for (const [letter, { about, from }] of Object.entries(SHAPES)) {
    process.stderr.write(`shape ${letter}: ${from === undefined ? '' : `${from}, and `}${about}\n`);
  }
  process.exitCode = 2;
} else await act();
