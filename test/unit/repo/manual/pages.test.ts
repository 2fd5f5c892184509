// What the manual names must exist: pages, headings, files, commands, options and targets of make.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename, dirname, join, normalize } from 'node:path';
import { type Command, CommanderError } from 'commander';
import { beforeAll, describe, expect, it } from 'vitest';
import { buildProgram } from '../../../../src/cli/program.ts';
import {
  anchorsOf,
  codeInText,
  isPointer,
  linksOf,
  PAGES,
  type Page,
  page,
  section,
  shellLines,
} from '../../../helpers/manual/pages.ts';
import { fakeIo } from '../../cli/harness.ts';
import { ROOT, sourcesBelow } from '../sources.ts';

/** Options that pages name alone although they belong to other programs. */
const OF_OTHERS = [
  '--allow-git=root',
  '--etcd-servers',
  '--etcd-servers=https://127.0.0.1:2379',
  '--force-new-cluster',
  '--ignore-scripts=false',
  '--initial-cluster',
  '--initial-cluster-state',
  '--initial-cluster-state=existing',
  '--leader-elect-*',
  '--node-eviction-rate',
  '--node-monitor-grace-period',
  '--node-monitor-period',
  '--previous',
  '--snapshot-count',
  '--snapshot-count=1000',
];

/** quorate at the start of a command, after sudo or variables, after a pipe, or in a substitution. */
const CALL = /(?:^|[|;&(] *|\bsudo (?:-\S+ )*|\b[A-Z_]+=\S* )(?:\.\/)?quorate +([^|;&)>]+)/g;

/** What follows quorate in each of its calls. */
const callsIn = (line: string) => [...line.matchAll(CALL)].map(([, call = '']) => call);

/** Everything that a reader may type. */
const typedOn = (page: Page) => [...shellLines(page), ...codeInText(page)];

/** What commander says of a command that a sentence only names: `quorate reset`. */
const INCOMPLETE = [
  'commander.missingArgument',
  'commander.missingMandatoryOptionValue',
  'commander.optionMissingArgument',
];

/** Generated pages also list options of Kubernetes and etcd. */
const WRITTEN = PAGES.filter(({ text }) => !text.startsWith('<!-- Generated'));

/** `found` for each page that has some. */
const inPages = (pages: readonly Page[], find: (page: Page) => readonly string[]) =>
  pages.flatMap((page) => find(page).map((found) => `${page.path}: ${found}`));

describe('links', () => {
  const anchors = new Map(PAGES.map((page) => [page.path, anchorsOf(page)]));

  const isBroken = ({ path }: Page, link: string) => {
    const [file = '', anchor] = link.split('#');
    const target = file === '' ? path : normalize(join(dirname(path), file));
    return !existsSync(join(ROOT, target)) || (anchor !== undefined && !anchors.get(target)?.includes(anchor));
  };

  it('lead to files and headings that exist', () => {
    expect(inPages(PAGES, (page) => linksOf(page).filter((link) => isBroken(page, link)))).toEqual([]);
  });

  it('in messages and comments lead to pages and headings that exist', () => {
    const named = ({ text }: Page) => text.match(/(?<![\w/])docs\/[\w/-]+\.md(#[\w-]+)?(?! of containerd)/g) ?? [];
    const top = page('README.md');
    expect(inPages(sourcesBelow('src'), (file) => named(file).filter((link) => isBroken(top, link)))).toEqual([]);
  });

  it('lead to every picture', () => {
    const shown = PAGES.flatMap(linksOf).map((link) => basename(link));
    expect(readdirSync(join(ROOT, 'docs/images')).filter((name) => !shown.includes(name))).toEqual([]);
  });

  it('lead to every page from the table of contents, or from that of its folder', () => {
    const tables = ['docs/README.md', 'docs/adr/README.md', 'docs/runbooks/README.md'].map(page);
    const listed = tables.flatMap((table) => linksOf(table).map((link) => normalize(join(dirname(table.path), link))));
    const pages = PAGES.filter((page) => /^docs\/.+\//.test(page.path) && !isPointer(page));
    expect(pages.map(({ path }) => path).filter((path) => !listed.includes(path))).toEqual([]);
  });
});

describe('commands', () => {
  let program: Command;
  beforeAll(async () => {
    program = await buildProgram({ io: fakeIo().io, exitCode: 0 }, 'all');
    const idle = (command: Command) => command.action(() => {}).commands.forEach(idle);
    program.commands.forEach(idle);
  });

  /** Why quorate refuses a call. What follows ` -- ` belongs to another program. */
  const refusalOf = (call: string, accepted: readonly string[] = []): readonly string[] => {
    // src/cli/run.ts handles it before commander does.
    if (call === 'help --all') return [];
    const [own = '', others] = call.split(/ -- /);
    const words: readonly string[] = own.match(/'[^']*'|"[^"]*"|\S+/g) ?? [];
    try {
      program.parse([...words, ...(others === undefined ? [] : ['--', 'true'])], { from: 'user' });
    } catch (error) {
      // --help and --version exit with 0.
      if (error instanceof CommanderError && (error.exitCode === 0 || accepted.includes(error.code))) return [];
      return [`quorate ${call}: ${error instanceof Error ? error.message : error}`];
    }
    // Only `apply` requires a file.
    return words[0] === 'apply' && !words.includes('-f') && accepted.length === 0 ? [`${call}: without -f`] : [];
  };

  it('have options and arguments that quorate accepts', () => {
    expect(PAGES.flatMap(typedOn).flatMap(callsIn).length).toBeGreaterThan(400);
    const refusals = (page: Page) => [
      ...shellLines(page)
        .flatMap(callsIn)
        .flatMap((call) => refusalOf(call)),
      ...codeInText(page)
        .flatMap(callsIn)
        // People on call type what a runbook names.
        .flatMap((call) => refusalOf(call, page.path.startsWith('docs/runbooks/') ? [] : INCOMPLETE)),
    ];
    expect(inPages(PAGES, refusals)).toEqual([]);
  });

  it('have the options that the text names alone', () => {
    const optionsOf = (command: Command): readonly string[] => [
      ...command.options.flatMap(({ long, short }) => [long, short]).filter((flag) => flag != null),
      ...command.commands.flatMap(optionsOf),
    ];
    const known = new Set([...optionsOf(program), '--help']);
    const unknown = (code: string) => /^--\w/.test(code) && !known.has(code.split(/[ =]/)[0] ?? '');
    const found = WRITTEN.flatMap(codeInText).filter(unknown);
    expect([...new Set(found)].sort()).toEqual(OF_OTHERS);
  });

  it('are targets of the Makefile', () => {
    const makefile = readFileSync(join(ROOT, 'Makefile'), 'utf8');
    const targets = new Set(/^\.PHONY: (.*)/m.exec(makefile)?.[1]?.split(' '));
    for (const suite of /^SUITES = (.*)/m.exec(makefile)?.[1]?.split(' ') ?? []) targets.add(`test-${suite}`);
    const unknown = (code: string) => /^make [a-z]/.test(code) && !targets.has(code.split(/[ =]/)[1] ?? '');
    expect(inPages(PAGES, (page) => typedOn(page).filter(unknown))).toEqual([]);
  });
});

it('files of this repository that the text names exist', () => {
  const missing = (code: string) =>
    /^(bench|deploy|docs|schema|scripts|site|src|test)\/[\w./-]+$/.test(code) &&
    !existsSync(join(ROOT, code)) &&
    !existsSync(join(ROOT, `${code}.test.ts`));
  expect(inPages(PAGES, (page) => codeInText(page).filter(missing))).toEqual([]);
});

it('the README repeats figures of the section that it links to', () => {
  const parts = page('docs/reference/measurements.md').text.split(/^(?=#+ )/m);
  const rows = [...section(page('README.md'), 'Figures').text.matchAll(/#([\w-]+)\) \| (.+) \|$/gm)];
  const figuresIn = (text = '') => text.match(/\d+(\.\d+)?/g) ?? [];
  expect(rows).not.toEqual([]);
  for (const [, anchor, result] of rows) {
    const part = parts.find((text) => anchorsOf({ path: '', text })[0] === anchor);
    expect(figuresIn(part), anchor).toEqual(expect.arrayContaining(figuresIn(result)));
  }
});
