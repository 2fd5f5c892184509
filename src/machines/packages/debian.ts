// Releases of Debian and Ubuntu, and the package sources of this host. quorate names no mirrors of its own.
import { writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { QuorateError } from '../../core/errors.ts';
import { readdirOrEmpty, readTextOrUndefined } from '../../core/files/file.ts';
import { LOCAL_SYSTEMS, type LocalSystem } from '../../spec/types.ts';

const CODENAMES: Readonly<Record<LocalSystem, string>> = { 'debian-12': 'bookworm', 'debian-13': 'trixie' };

/** Operating systems supported on SSH hosts, by ID and VERSION_ID of os-release(5). */
const HOST_CODENAMES: Readonly<Record<string, string>> = {
  ...CODENAMES,
  'ubuntu-22.04': 'jammy',
  'ubuntu-24.04': 'noble',
  'ubuntu-26.04': 'resolute',
};

export const HOST_SYSTEMS: readonly string[] = Object.keys(HOST_CODENAMES);

/** The name of a release in cluster.yaml; undefined if it is not supported. */
export function systemOfCodename(codename: string): LocalSystem | undefined {
  return LOCAL_SYSTEMS.find((name) => CODENAMES[name] === codename);
}

/** The fields of an os-release file (os-release(5)). */
export function parseOsRelease(text: string) {
  const value = (key: string) =>
    new RegExp(`^${key}=(.*)$`, 'm')
      .exec(text)?.[1]
      ?.trim()
      .replace(/^(["'])(.*)\1$/, '$2') ?? '';
  return {
    id: value('ID'),
    versionId: value('VERSION_ID'),
    codename: value('VERSION_CODENAME'),
    name: value('PRETTY_NAME'),
  };
}

/** The system of this host, if its packages can be in a bundle; otherwise an empty list. */
export async function hostSystem(): Promise<readonly string[]> {
  const { id, versionId } = parseOsRelease((await readTextOrUndefined('/etc/os-release')) ?? '');
  return HOST_SYSTEMS.filter((name) => name === `${id}-${versionId}`);
}

async function hostRelease(): Promise<string> {
  const { id, codename, name } = parseOsRelease((await readTextOrUndefined('/etc/os-release')) ?? '');
  if (id === 'debian' && codename !== '') return codename;
  throw new QuorateError('HOST_UNFIT', `local machines need a Debian host, this one is "${name || id || 'unknown'}"`, {
    hint: "machines are made from this host's Debian package sources; use a Debian host, or machines over SSH",
  });
}

/** The codename for a machine: that of cluster.yaml, else this host's. Throws HOST_UNFIT. */
export async function debianCodename(os: LocalSystem | undefined): Promise<string> {
  return os === undefined ? hostRelease() : CODENAMES[os];
}

/**
 * Writes this host's package sources for a release to a directory, and returns their paths. Without sources for that
 * release, uses the mirrors of this host's release. Throws HOST_UNFIT if there are none.
 */
export async function writeAptSources(codename: string, directory: string): Promise<string[]> {
  const files = await readSources();
  const own = selectAptSources(files, codename);
  const host = await hostRelease();
  const selected = own.length > 0 ? own : selectAptSources(files, host, codename);
  if (selected.length === 0)
    throw new QuorateError('HOST_UNFIT', `/etc/apt has no package source for Debian ${host} with component main`, {
      hint: `add one to /etc/apt/sources.list, then run: apt-get update`,
    });
  return writeCopies(selected, directory);
}

/**
 * Like writeAptSources, for every system of HOST_SYSTEMS. Sources of other systems may be disabled for this host.
 * Throws HOST_UNFIT if /etc/apt has none.
 */
export async function writeSystemAptSources(
  system: string,
  directory: string,
  files?: readonly AptFile[],
): Promise<string[]> {
  const all = files ?? (await readSources());
  const codename = HOST_CODENAMES[system] ?? '';
  const here = parseOsRelease((await readTextOrUndefined('/etc/os-release')) ?? '');
  const choices = [
    () => selectAptSources(all, codename),
    () => selectAptSources(all, codename, codename, true),
    // All releases of a distribution are on the same mirrors.
    () => (system.startsWith(`${here.id}-`) ? selectAptSources(all, here.codename, codename) : []),
  ];
  for (const choose of choices) {
    const selected = choose();
    if (selected.length > 0) return writeCopies(selected, directory);
  }
  throw new QuorateError('HOST_UNFIT', `/etc/apt has no package source for ${system} (${codename})`, {
    hint: `add one to /etc/apt/sources.list.d, with "Enabled: no" so that this host does not use it itself`,
  });
}

async function readSources(): Promise<readonly AptFile[]> {
  const listed = (await readdirOrEmpty('/etc/apt/sources.list.d')).sort();
  const paths = ['/etc/apt/sources.list', ...listed.map((name) => `/etc/apt/sources.list.d/${name}`)];
  const files: AptFile[] = [];
  for (const path of paths.filter((name) => /\.(list|sources)$/.test(name))) {
    const text = await readTextOrUndefined(path);
    if (text !== undefined) files.push({ path, text });
  }
  return files;
}

function writeCopies(files: readonly AptFile[], directory: string): Promise<string[]> {
  return Promise.all(
    files.map(async ({ path, text }) => {
      const copy = join(directory, basename(path));
      await writeFile(copy, text);
      return copy;
    }),
  );
}

/** One-line format (.list) or deb822 (.sources). */
export interface AptFile {
  readonly path: string;
  readonly text: string;
}

/** Converts a release's suites to those of `wanted`, and drops others: bookworm-updates becomes trixie-updates. */
function renameSuites(suites: readonly string[], codename: string, wanted: string): readonly string[] {
  return suites.flatMap((suite) => {
    const part = ['', '-updates', '-security'].find((end) => suite.replace(/\/+$/, '') === `${codename}${end}`);
    return part === undefined ? [] : [`${wanted}${part}`];
  });
}

/**
 * Keeps only sources of the release itself with the component main, none of third parties. `wanted` is another
 * release to take from the same mirrors. `withDisabled` also keeps, and enables, stanzas with `Enabled: no`.
 */
export function selectAptSources(
  files: readonly AptFile[],
  codename: string,
  wanted: string = codename,
  withDisabled = false,
): readonly AptFile[] {
  return files
    .map(({ path, text }) => ({
      path,
      text: path.endsWith('.sources')
        ? selectStanzas(text, codename, wanted, withDisabled)
        : selectLines(text, codename, wanted),
    }))
    .filter(({ text }) => text !== '');
}

function selectLines(text: string, codename: string, wanted: string): string {
  return text
    .split('\n')
    .map((line) => {
      const match = /^\s*(deb\s+(?:\[[^\]]*\]\s+)?(\S+)\s+)(\S+)(\s+([^#]*).*)$/.exec(line);
      if (!match) return '';
      const [, head = '', uri = '', suite = '', tail = '', components = ''] = match;
      const [renamed] = renameSuites([suite], codename, wanted);
      const isOurs = renamed !== undefined && !uri.startsWith('cdrom:') && components.split(/\s+/).includes('main');
      return isOurs ? `${head}${renamed}${tail.trimEnd()}\n` : '';
    })
    .join('');
}

function selectStanzas(text: string, codename: string, wanted: string, withDisabled: boolean): string {
  const stanzas = text
    .replace(/^#.*\n?/gm, '')
    .split(/\n\s*\n/)
    .map((stanza) => stanza.trim())
    .filter((stanza) => stanza !== '');
  const kept = stanzas.flatMap((stanza) => {
    const words = (field: string) =>
      new RegExp(`^${field}:[ \\t]*(.*)$`, 'im').exec(stanza)?.[1]?.trim().split(/\s+/) ?? [];
    const suites = renameSuites(words('Suites'), codename, wanted);
    const isOurs =
      words('Types').includes('deb') &&
      words('Components').includes('main') &&
      (withDisabled || words('Enabled')[0] !== 'no') &&
      suites.length > 0;
    const enabled = stanza.replace(/^Enabled:.*(\n|$)/im, '').trim();
    return isOurs ? [enabled.replace(/^(Suites:).*$/im, `$1 ${suites.join(' ')}`)] : [];
  });
  return kept.map((stanza) => `${stanza}\n`).join('\n');
}
