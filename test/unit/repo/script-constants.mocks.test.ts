// Every script, as it is really rendered, defines the constants that it reads, and runs with `set -u`.
import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { beforeAll, describe, expect, it, vi } from 'vitest';
import { resetNode } from '../../../src/change/kubeadm/reset-node.ts';
import { isOperatorHost } from '../../../src/change/machine/boot.ts';
import { saveRollbackState } from '../../../src/change/own/rollback-state.ts';
import { copyPrivately } from '../../../src/change/software/transfer/private-copy.ts';
import { listSpool } from '../../../src/change/software/transfer/spool.ts';
import { endpointStatusArgv } from '../../../src/cluster/etcd/etcdctl.ts';
import { silentContext } from '../../../src/core/context.ts';
import { TIME_FACTOR_VARIABLE } from '../../../src/core/time/time-factor.ts';
import { certificateExpired } from '../../../src/drills/faults/certificate.ts';
import { FAULTS } from '../../../src/drills/faults/index.ts';
import { skipIfOperatorHost } from '../../../src/drills/faults/operator.ts';
import { upgradeScript } from '../../../src/machines/apt/upgrade.ts';
import { CATALOGUE } from '../../../src/node/catalogue.ts';
import { EMPTY_LAYOUT } from '../../../src/node/facts/layout.ts';
import { renewNowScript } from '../../../src/node/jobs/renewal.ts';
import { capitalsIn, libraryCall, renderScript } from '../../../src/node/scripts/script.ts';
import type { ClusterSpec } from '../../../src/spec/types.ts';
import { recordingTools } from '../../helpers/recording-tools.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { SPECS } from '../node/every-unit.ts';
import { filesOn } from '../node/helpers.ts';
import { goldenGroups } from '../node/reference-cluster.ts';
import { ROOT, scriptPaths, sourcesBelow } from './sources.ts';

vi.mock('../../../src/node/scripts/script.ts', { spy: true });

const OF_EVERY_SCRIPT = new Set([
  ...['PATH', 'PWD', 'PPID', 'HOSTNAME', 'SECONDS', 'BASHPID', 'BASH_REMATCH', TIME_FACTOR_VARIABLE],
  // Variables of the awk and Perl programs in their strings.
  ...['NF', 'ROUNDS'],
]);
/** What each script reads without assigning it, in the order of the alphabet. */
const FROM_OUTSIDE: Readonly<Record<string, string>> = {
  // From the caller's environment; facts also reads /etc/os-release.
  apt: 'HOLD TARGET',
  facts:
    'BACKUP_DIRECTORY ID LISTED_FILES LISTED_MODULES LISTED_PACKAGES LISTED_SYSCTLS LOOK LOOK_BPF LOOK_DISK_MS ' +
    'LOOK_MODULES LOOK_ONLY_NEW LOOK_TARGETS LOOK_WRITES NEXT_BOOT PRETTY_NAME SKIP_PINS VERSION_ID',
  'install-packages': 'IS_LISTED',
  ipmitool: 'QUORATE_PASSWORD_FILE',
  profile: 'ETCDCTL_ KUBECONFIG',
  'renew-now': 'PKI_DIRECTORY',
  'restore-member': 'DATABASE',
  // From a unit, or a file with settings.
  'approve-kubelet-serving-certificates': 'API_SERVER KUBECONFIG',
  backup: 'EXIT_STATUS QUORATE_BACKUP_RETENTION_SECONDS QUORATE_JOB_IS_RETRY SERVICE_RESULT',
  'boot-machine': 'ADDRESS GATEWAY PREFIX_LENGTH',
  'defragment-etcd': 'QUORATE_JOB_IS_RETRY',
  'hardware-probe': 'ADDRESS',
  'machine-metrics': 'NODE_NAME VIRTUAL_IP',
  'renew-certificates': 'API_SERVERS HAS_MEMBER NODE OWN_API_SERVER PKI_DIRECTORY PORTS RENEW_BELOW_DAYS',
  // From the container runtime, and the provisioner of local volumes.
  'await-flannel': 'CNI_COMMAND',
  'hold-pods': 'CNI_COMMAND',
  'load-pod-rules': 'CNI_ARGS CNI_COMMAND CNI_NETNS',
  'create-volume': 'VOL_DIR',
  'keep-volume': 'POD_NAME VOL_DIR',
  // In functions of lib/cluster-paths.sh that it does not call.
  'reset-node': 'COMPONENT_PATHS KEPT_STATE',
};
/** They run as they are, and get neither constants nor `set -u` from renderScript. */
const UNRENDERED = ['announce', 'boot-machine', 'end-with-parent', 'ipmitool', 'list-libraries', 'unpack-packages'];
/** Login shells source the profile. A change to the other would restart MetalLB's speakers. */
const WITHOUT_SET_U = ['profile', 'await-service'];
/** Faults that cannot be prepared without a cluster. */
const NEEDS_CLUSTER = ['power-cycle', 'certificate-expired', 'policy-change', 'gateway-kill', 'power-off-fence'];

const nameOf = (path: string): string => basename(path, '.sh');
const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');
const SHELL = scriptPaths().filter((path) => path.endsWith('.sh'));
const SCRIPTS = SHELL.filter((path) => !path.includes('/lib/'));
const SOURCES = sourcesBelow('src');

/** The variables in capitals that a script reads, and has not assigned in an earlier line or command. */
function unassigned(script: string): readonly string[] {
  const code = script.replace(/^ *#.*\n/gm, '');
  return [...capitalsIn(code)].filter((name) => {
    const [before = '', ...rest] = code.split(new RegExp(`(?<=^|[\\s;(])${name}=`));
    return rest.length === 0 || capitalsIn(before + rest[0]?.split(/[;\n]/)[0]).has(name);
  });
}

/** Scripts whose constants depend on the call. All others are rendered when their module loads. */
async function renderOnCall(): Promise<void> {
  const ctx = silentContext();
  const spec = makeSpec();
  const { tools } = recordingTools(spec);
  const machine = tools.fleet.machine('cp1');
  const options = { component: 'etcd', signal: 'KILL', operation: 'defrag', what: 'all' };
  const fault = { id: 'a', targets: spec.machines, watchdogSeconds: 1, options };
  const overSsh = { ...tools, fleet: { ...tools.fleet, provider: undefined } };
  // The machines print nothing, so most calls fail once their script has run.
  await Promise.allSettled([
    upgradeScript(),
    renewNowScript(),
    endpointStatusArgv([]),
    listSpool(ctx, machine),
    isOperatorHost(ctx, machine),
    resetNode(ctx, machine, 'kubeadm', EMPTY_LAYOUT),
    saveRollbackState(ctx, machine, {} as never, []),
    copyPrivately(ctx, { machine, path: '/a' }, { machine, path: '/b' }, ''),
    skipIfOperatorHost('restarted')(ctx, overSsh, fault.targets, {}),
    certificateExpired.heal(ctx, tools, fault),
    ...FAULTS.filter(({ name }) => !NEEDS_CLUSTER.includes(name)).map((one) => one.prepare?.(ctx, tools, fault)),
  ]);
}

function renderCatalogues(): void {
  const adopted = makeSpec({ overrides: { adopted: { id: 'a', ca: 'b', level: 'manage' } } });
  const underCompany = { ...makeSpec(), pki: {} } as ClusterSpec;
  for (const spec of [...SPECS, adopted, underCompany]) {
    for (const machine of spec.machines) filesOn(spec, machine, ...CATALOGUE);
    goldenGroups(spec);
  }
}

/** Each text that a script file has become. A script that nothing has rendered yet is run without constants. */
function renderingsOf(path: string): readonly string[] {
  const text = read(path);
  if ([...UNRENDERED, ...WITHOUT_SET_U].includes(nameOf(path))) return [text];
  const { calls, results } = vi.mocked(renderScript).mock;
  const seen = calls.flatMap(([source], index) => (source === text ? [String(results[index]?.value)] : []));
  return seen.length > 0 ? [...new Set(seen)] : [renderScript(text)];
}

let rendered: ReadonlyMap<string, readonly string[]>;

beforeAll(async () => {
  const callers = SOURCES.filter(({ text }) => text.includes('renderScript('));
  for (const { path } of callers) await import(join(ROOT, path));
  renderCatalogues();
  await renderOnCall();
  const calls = SOURCES.flatMap(({ text }) => text.match(/(?<=libraryCall\(')[\w-]+/g) ?? []);
  rendered = new Map([
    ...SCRIPTS.map((path) => [path, renderingsOf(path)] as const),
    ...calls.map((file) => [`lib/${file}.sh`, [libraryCall(file)]] as const),
  ]);
});

it.each([
  ['rm -r "$DIR/x"', ['DIR']],
  [`echo "\${DIR-}" "\${#LIST}"`, ['DIR', 'LIST']],
  ['sleep $(((1 + 2) * SECONDS_EACH))', ['SECONDS_EACH']],
  ['DIRS="$DIRS /a"', ['DIRS']],
  ['cd "$DIR"\nDIR=/other', ['DIR']],
  ['DIR=/a; cd "$DIR"', []],
  ['# $DIR\necho $((limit + 1))', []],
])('finds in %j the unassigned constants %j', (script, names) => {
  expect(unassigned(script)).toEqual(names);
});

describe('the rendered scripts', () => {
  it('define their constants: give each to renderScript where the module loads, or list it in FROM_OUTSIDE', () => {
    const found = [...rendered].flatMap(([path, texts]) => {
      const names = new Set(texts.flatMap(unassigned)).difference(OF_EVERY_SCRIPT);
      return names.size === 0 ? [] : [[nameOf(path), [...names].sort().join(' ')]];
    });
    expect(Object.fromEntries(found)).toEqual(FROM_OUTSIDE);
  });

  it('include every file of the libraries', () => {
    const texts = [...rendered.values()].flat();
    expect(texts.flatMap((text) => text.match(/^\. lib\/.*/gm) ?? [])).toEqual([]);
    const keptLines = (path: string) => read(path).match(/^(?! *# shellcheck|\. lib\/|.*TIME_FACTOR).+/gm) ?? [];
    const isIncluded = (lines: readonly string[]) => texts.some((text) => lines.every((line) => text.includes(line)));
    expect(SHELL.filter((path) => path.includes('/lib/') && !isIncluded(keptLines(path)))).toEqual([]);
  });

  it('begin with set -u', () => {
    const prologue = /^(#.*\n)*([A-Z][A-Z0-9_]+=('[^']*'|\\'|[^\s'\\])+\n)*set -[a-z]*u/;
    const lacking = [...rendered].filter(([, texts]) => texts.some((text) => !prologue.test(text)));
    expect(lacking.map(([path]) => nameOf(path)).sort()).toEqual([...WITHOUT_SET_U].sort());
  });

  it('stay as they are when runScript renders them again', () => {
    const again = [...rendered].filter(([path]) => ![...UNRENDERED, ...WITHOUT_SET_U].includes(nameOf(path)));
    const changed = again.filter(([, texts]) => texts.some((text) => renderScript(text) !== text));
    expect(changed.map(([path]) => path)).toEqual([]);
  });
});
