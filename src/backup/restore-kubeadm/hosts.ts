// Checks, before anything changes, that the hosts can run what a backup holds.
import { type HostProgram, parseHostDescription, valuesOf } from '../../backup-archive/machine-files.ts';
import type { OpenArchive } from '../../backup-archive/open.ts';
import { readSurvivor } from '../../cluster/etcd/survivors.ts';
import type { Observation } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { aptInstall, dnfInstall } from '../../core/package-hints.ts';
import { shellQuote } from '../../core/text.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import { flagOf } from '../../node/facts/layout.ts';
import { runScript } from '../../node/scripts/script.ts';
import script from './inspect-restore-host.sh';
import { hostOf, type Target, type Targets } from './targets.ts';

/** What a host lacks, and the command that repairs it. */
export interface UnmetRequirement {
  readonly what: string;
  readonly fix: string;
}

async function inspect(ctx: Context, fleet: Fleet, name: string, wanted: readonly string[]): Promise<string> {
  return (await runScript(ctx, fleet.machine(name), script, wanted)).stdout;
}

/** Throws MACHINE_UNFIT with a command for everything that a host lacks. */
export async function requireFitHosts(ctx: Context, fleet: Fleet, observed: Observation, targets: readonly Target[]) {
  const found = await Promise.all(
    targets.map(async ({ saved }) => {
      const wanted = [
        ...saved.programs.map(({ name, path }) => `program:${name}:${path}`),
        ...saved.users.map((user) => `user:${user}`),
      ];
      const unmet = unmetRequirements(
        saved,
        await inspect(ctx, fleet, saved.name, wanted),
        observed.machines[saved.name]?.facts,
      );
      return unmet.map((one) => ({ machine: saved.name, ...one }));
    }),
  );
  const unmet = found.flat();
  if (unmet.length === 0) return;
  const lines = unmet.map(({ machine, what }) => `  ${machine}: ${what}`);
  throw new QuorateError(
    'MACHINE_UNFIT',
    `the hosts lack what the backup needs; nothing was changed\n${lines.join('\n')}`,
    {
      hint: unmet.map(({ machine, fix }) => `on ${machine}: ${fix}`).join('\n'),
      data: { lacks: unmet },
    },
  );
}

/** `inspection`: the output of inspect-restore-host.sh. */
export function unmetRequirements(
  saved: Target['saved'],
  inspection: string,
  facts: Pick<MachineFacts, 'hostname' | 'arch'> | undefined,
): readonly UnmetRequirement[] {
  const { programs, users } = parseHostDescription(inspection);
  const minorOf = (version = '') => version.split('.').slice(0, 2).join('.');
  const differing = saved.programs.flatMap((wanted) => {
    const found = programs.find(({ name }) => name === wanted.name);
    if (found === undefined) return [{ wanted, what: `no ${wanted.path}` }];
    if (wanted.version === undefined || minorOf(found.version) === minorOf(wanted.version)) return [];
    return [{ wanted, what: `${wanted.name} is ${found.version ?? 'broken'}, not ${wanted.version}` }];
  });
  // The cluster runs without kubectl, but the command for an empty host should bring it too.
  const unfit = differing.every(({ wanted }) => wanted.name === 'kubectl') ? [] : differing;
  const packaged = unfit.filter(({ wanted }) => wanted.package !== undefined);
  const { node, components } = saved.layout;
  const isRenamed =
    node?.kubeconfig && !flagOf(components.kubelet, 'hostname-override') && facts?.hostname.toLowerCase() !== node.name;
  return [
    ...(packaged.length === 0
      ? []
      : [
          {
            what: packaged.map(({ what }) => what).join(', '),
            fix: installCommand(packaged.map(({ wanted }) => wanted)),
          },
        ]),
    ...unfit
      .filter(({ wanted }) => wanted.package === undefined)
      .map(({ wanted, what }) => ({ what, fix: downloadCommand(wanted, facts?.arch ?? 'amd64') })),
    ...saved.users
      .filter((user) => !users.includes(user))
      .map((user) => ({ what: `no user ${user}`, fix: `useradd --system ${shellQuote(user)}` })),
    ...(isRenamed
      ? [
          {
            what: `its host name is ${facts?.hostname}, but its node is ${node.name}`,
            fix: `hostnamectl set-hostname ${shellQuote(node.name)}`,
          },
        ]
      : []),
  ];
}

/** Only Kubernetes and etcd get a version: distributions drop older builds of their other packages. */
function installCommand(programs: readonly HostProgram[]): string {
  const packages = programs.flatMap(({ version, package: found }) =>
    found ? [{ ...found, isPinned: version !== undefined }] : [],
  );
  const named = (mark: string) => [
    ...new Set(packages.map(({ name, version, isPinned }) => (isPinned ? name + mark + version : name))),
  ];
  if (packages[0]?.manager === 'rpm')
    return dnfInstall(named('-'), { isUnattended: true, flags: ['--disableexcludes=all'] });
  const held = packages.filter(({ isHeld }) => isHeld).map(({ name }) => name);
  return aptInstall(named('='), { flags: ['-y', '--allow-downgrades', '--allow-change-held-packages'], held });
}

function downloadCommand({ name, path, version }: HostProgram, arch: string): string {
  const to = shellQuote(path);
  if (version === undefined) return `install ${name} as ${path}`;
  const release = `etcd-v${version}-linux-${arch}`;
  const fetch =
    name === 'etcd'
      ? `curl -fL https://github.com/etcd-io/etcd/releases/download/v${version}/${release}.tar.gz | tar -xzO ${release}/etcd > ${to}`
      : `curl -fL -o ${to} https://dl.k8s.io/release/v${version}/bin/linux/${arch}/${name}`;
  return `${fetch} && chmod 755 ${to}`;
}

/**
 * Members that cluster.yaml does not name cannot be stopped, and would go on as a second cluster. Returns the names of
 * those that are off. Throws ETCD_QUORUM_AT_RISK for one that runs.
 */
export async function requireOthersOff(
  ctx: Context,
  fleet: Fleet,
  observed: Observation,
  { restored, leftOut }: Targets,
  { machines: saved = [] }: Pick<OpenArchive, 'machines'>,
): Promise<readonly string[]> {
  const names = [...restored, ...leftOut].map(({ machine }) => machine.name);
  const layouts = names.flatMap((name) => observed.machines[name]?.facts?.layout ?? []);
  const own = [...layouts, ...restored.map((target) => target.saved.layout)].flatMap(
    ({ member }) => member?.peerUrls ?? [],
  );
  const running = names.filter((name) => observed.machines[name]?.facts?.layout.components.etcd?.pid !== undefined);
  const survivors = await Promise.all(running.map((name) => readSurvivor(ctx, fleet.machine(name))));
  const others = [
    ...saved.map(({ name, layout }) => ({ name, peerURLs: layout.member?.peerUrls ?? [] })),
    ...survivors.flatMap(({ members }) => members),
  ].flatMap(({ name, peerURLs }) =>
    peerURLs.some((url) => own.includes(url))
      ? []
      : peerURLs.map((url) => ({ name: name || hostOf(url), peer: url.replace(/^\w+:\/\//, '') })),
  );
  const asked = [...new Set(others.map(({ peer }) => `peer:${peer}`))];
  const open = asked.length === 0 ? [] : valuesOf(await inspect(ctx, fleet, names[0] ?? '', asked), 'peer');
  const alive = [
    ...new Set(others.filter(({ peer }) => open.includes(peer)).map(({ name, peer }) => `${name} at ${peer}`)),
  ];
  if (alive.length === 0) return [...new Set(others.map(({ name }) => name))].filter((name) => !names.includes(name));
  throw new QuorateError(
    'ETCD_QUORUM_AT_RISK',
    `etcd runs on machines that cluster.yaml does not name: ${alive.join(', ')}`,
    {
      hint: 'add them to cluster.yaml, or switch them off: they would go on as a second cluster',
    },
  );
}
