// Collects the facts of one machine for the controls, in one command.
import { isMap, parseDocument } from 'yaml';
import type { Context } from '../core/context.ts';
import { type Rows, recordsOf } from '../core/processes/script.ts';
import { fromBase64 } from '../core/text.ts';
import type { Machine } from '../machines/machine.ts';
import { ETCD_DATA_DIR, UNITS_DIR } from '../node/paths.ts';
import { runScript } from '../node/scripts/script.ts';
import { KUBERNETES_DIR } from '../pki/names.ts';
import script from './security.sh';

export type ProgramName =
  'etcd' | 'kube-apiserver' | 'kube-controller-manager' | 'kube-scheduler' | 'kubelet' | 'kube-proxy';

export interface FileFacts {
  readonly path: string;
  readonly mode: number;
  /** root:root */
  readonly owner: string;
  readonly isDirectory?: true;
}

export interface ConfigFile {
  /** Parsed YAML. */
  readonly content: Readonly<Record<string, unknown>>;
  /** The file changed after the component started. */
  readonly isStale: boolean;
}

/** A running program. */
export interface Program {
  /** Values by flag, in their order. */
  readonly flags: Readonly<Record<string, readonly string[]>>;
  /** Configuration files by the flag that names them, if they can be read. */
  readonly files: Readonly<Record<string, ConfigFile>>;
}

export interface SecurityFacts {
  readonly name: string;
  readonly hostname: string;
  readonly files: readonly FileFacts[];
  readonly programs: Readonly<Partial<Record<ProgramName, Program>>>;
  /** SHA-256 of CA certificates by path. */
  readonly caDigests: Readonly<Record<string, string>>;
  /** Kinds of encryption providers of the API server; the first encrypts new data. */
  readonly providers: readonly string[];
  /** Flags in the manifests of static pods that can be read. */
  readonly manifests?: Readonly<Partial<Record<ProgramName, Program['flags']>>>;
  /** The table inet quorate as nft lists it. Empty: there is none. Absent: nft failed. */
  readonly firewall?: string;
}

/** A trailing slash means everything below that directory. */
const PATHS = [
  `${KUBERNETES_DIR}/`,
  '/etc/cni/net.d/',
  '/var/lib/cni/networks/',
  ETCD_DATA_DIR,
  `${UNITS_DIR}/kubelet.service`,
  `${UNITS_DIR}/kubelet.service.d/`,
  '/var/lib/kubelet/config.yaml',
];

/** Throws MACHINE_UNREACHABLE and the errors of `machine.exec`. */
export async function collectSecurityFacts(ctx: Context, machine: Machine): Promise<SecurityFacts> {
  const { stdout } = await runScript(ctx, machine, script, PATHS, { timeoutMs: 60_000 });
  return parseSecurityFacts(machine.name, stdout);
}

/** Parses what the script prints. */
export function parseSecurityFacts(name: string, text: string): SecurityFacts {
  const of = recordsOf(text);
  const [firewall] = of('firewall').map(([data = '']) => fromBase64(data));
  return {
    name,
    firewall,
    manifests: Object.fromEntries(
      of('manifest').map(([program = '', data = '']) => [program, manifestFlags(program, data)]),
    ),
    hostname: of('hostname')[0]?.[0] ?? '',
    files: of('file').map(([kind, mode = '0', owner = '', path = '']) => ({
      path: path.replace(/(?<=.)\/$/, ''),
      mode: Number.parseInt(mode, 8),
      owner,
      ...(kind === 'd' ? { isDirectory: true } : {}),
    })),
    programs: programsOf(of('word'), of('config')),
    caDigests: Object.fromEntries(of('authority').map(([path = '', sum = '']) => [path, sum.slice(0, 64)])),
    providers: of('provider').map(([provider = '']) => provider),
  };
}

/** Two processes with the same name mean a restart is in progress. The higher PID wins. */
function programsOf(words: Rows, configs: Rows): SecurityFacts['programs'] {
  const pids = [...new Set(words.map(([pid = '']) => pid))].sort((a, b) => Number(a) - Number(b));
  return Object.fromEntries(
    pids.map((pid) => {
      const [program = '', ...rest] = words.filter(([own]) => own === pid).map(([, word = '']) => word);
      const files = configs.filter(([own]) => own === pid);
      return [
        program.split('/').at(-1) ?? '',
        {
          flags: parseFlags(rest),
          files: Object.fromEntries(
            files.flatMap(([, flag = '', state, data = '']) => {
              const content = contentOf(data);
              return content === undefined ? [] : [[flag, { content, isStale: state === 'stale' }]];
            }),
          ),
        },
      ];
    }),
  );
}

/** Undefined unless it is a YAML map: an empty one would read as upstream's defaults. */
function contentOf(base64: string): ConfigFile['content'] | undefined {
  const document = parseDocument(fromBase64(base64));
  return document.errors.length === 0 && isMap(document.contents) ? document.toJS() : undefined;
}

function manifestFlags(program: string, base64: string): Program['flags'] | undefined {
  const containers = (contentOf(base64)?.spec as { readonly containers?: unknown } | undefined)?.containers;
  const own = Array.isArray(containers) ? containers.find((container) => container?.name === program) : undefined;
  return own && parseFlags([own.command ?? [], own.args ?? []].flat().map(String));
}

/** `--flag=value`, `--flag value`, and `--flag` for true. Underscores are hyphens, as in Kubernetes. */
export function parseFlags(words: readonly string[]): Program['flags'] {
  const flags: Record<string, string[]> = {};
  for (const [index, word] of words.entries()) {
    const [, name, value] = /^--?([\w-]+)(?:=(.*))?$/.exec(word) ?? [];
    if (name === undefined) continue;
    const next = words[index + 1];
    const given = value ?? (next === undefined || next.startsWith('-') ? 'true' : next);
    const key = name.replaceAll('_', '-');
    flags[key] = [...(flags[key] ?? []), given];
  }
  return flags;
}
