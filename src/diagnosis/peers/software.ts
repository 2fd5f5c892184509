// Traits of services, programs and their configuration files.

import { placeOfPath } from '../../cluster/findings/error-places.ts';
import { stopHolder } from '../../cluster/health/layers/taken-ports.ts';
import { isSecretName } from '../../core/secrets/secret-patterns.ts';
import { OBSERVED_UNITS } from '../../node/catalogue.ts';
import { CILIUM_CONFLIST_PATH, CONFLIST_PATH, HOLD_CONFLIST_PATH, WRITTEN_DIR } from '../../node/paths.ts';
import { CONTROLLER_MANAGER_PORT, SCHEDULER_PORT } from '../../spec/network/ports.ts';
import { isOurs } from '../../spec/owners.ts';
import { clusterPorts, type Host, inTurn, naming, type Trait, type TraitSource, wordsOf } from './trait.ts';

/** Services that change packets, addresses, cgroups or the clock, or that the kubelet needs. */
const INFLUENTIAL =
  /^(firewalld|ufw|nftables|docker|NetworkManager|systemd-(networkd|resolved|timesyncd|oomd)|chrony|ntp|dbus|iscsid|multipathd|fapolicyd|fail2ban|dnsmasq|earlyoom)/;

/** Units and processes without which a machine stops serving. ps cuts a name after 15 characters. */
const ESSENTIAL = /^(kube(let|-[a-z-]+)|containerd|crio|etcd|flanneld|cilium-agent|keepalived)(\.service)?$/;

const TOO_MANY_FILES = /too many open files/;

export const services: TraitSource = {
  area: 'services',
  sections: ['units', 'unit-files', 'processes', 'limits', 'ports'],
  place: 'host',
  read: ({ lines, spec }) => [
    ...lines('unit-files').flatMap((line): Trait[] => {
      const [unit = '', state = ''] = wordsOf(line);
      if (!state.startsWith('masked')) return [];
      const undo = () => ['systemctl', 'unmask', ...(state === 'masked' ? [] : ['--runtime']), unit];
      const weight = OBSERVED_UNITS.includes(unit) || INFLUENTIAL.test(unit) ? 8 : 4;
      const hazardIf = ESSENTIAL.test(unit) ? 'extra' : undefined;
      return [
        {
          key: `masked ${unit}`,
          text: `masked unit ${unit}`,
          weight,
          only: 'extra',
          hazardIf,
          undo,
          breaks: hazardIf ? 'anything' : 'nothing',
          signs: naming(unit),
        },
      ];
    }),
    ...lines('units').flatMap((line): Trait[] => {
      const [unit = '', , state] = wordsOf(line);
      if (state === 'failed' && !unit.endsWith('.scope'))
        return [{ key: `failed ${unit}`, text: `failed unit ${unit}`, weight: 4, only: 'extra' }];
      const isKnown = unit.endsWith('.service') && INFLUENTIAL.test(unit) && !unit.includes('dispatcher');
      return isKnown ? [{ key: `running ${unit}`, text: `running unit ${unit}`, weight: 5 }] : [];
    }),
    ...lines('processes').map((line): Trait => {
      const [, pid = '', ...words] = wordsOf(line);
      const name = words.join(' ');
      const hazardIf = ESSENTIAL.test(name) ? 'extra' : undefined;
      return {
        key: `stopped ${name}`,
        text: `process ${name}, stopped by a signal`,
        weight: 8,
        only: 'extra',
        hazardIf,
        place: 'processes',
        breaks: hazardIf ? 'anything' : 'nothing',
        undo: () => ['kill', '-CONT', pid],
      };
    }),
    ...lines('limits').map((line): Trait => {
      const [program, what, value] = line.split('\t');
      return {
        key: `${program} ${what}`,
        text: `the limit of ${program} for ${what}`,
        value,
        weight: 6,
        follows: 'size',
        signs: what === 'open files' ? TOO_MANY_FILES : undefined,
      };
    }),
    ...listeners(lines('ports')),
    ...portHolders(clusterPorts(spec), lines('ports'), lines('process-units')),
  ],
};

/** The kernel picks ports above this one at random. */
const LAST_FIXED_PORT = 32_767;

function listeners(lines: readonly string[]): readonly Trait[] {
  const owners = new Map<string, Set<string>>();
  for (const line of lines) {
    const [, port = '', program = ''] = /^\S+\s+\d+\s+\d+\s+\S+:(\d+)\s.*?\(\("([^"]+)"/.exec(line) ?? [];
    if (port && Number(port) <= LAST_FIXED_PORT) owners.set(port, (owners.get(port) ?? new Set()).add(program));
  }
  // HAProxy shares the port of the API server.
  return [...owners].flatMap(([port, programs]) => {
    const value = [...programs].filter((name) => !['haproxy', 'nginx', 'systemd'].includes(name)).sort()[0];
    return value
      ? { key: `port ${port}`, text: `the listener on port ${port}`, value, weight: 8, breaks: 'nothing' }
      : [];
  });
}

/** The kubelet restarts the cluster's own programs, so a conflict with one of them has another cause. */
const OF_CLUSTER = /^(kube|etcd|containerd|crio|flanneld|cilium|speaker|haproxy$)/;
/** The sockets for metrics have the components' ports, on another address. */
const OF_SOCKET_UNITS = /^systemd(-socket|$)/;

/** These get no finding, and so no log, while they may only have lost their lease. */
const ELECTED: Readonly<Record<string, string>> = {
  [CONTROLLER_MANAGER_PORT]: 'kube-controller-manager',
  [SCHEDULER_PORT]: 'kube-scheduler',
};

function signsOfConflict(port: string): RegExp {
  const logged = naming(port, { before: ':', after: '.*address already in use' });
  return port in ELECTED ? new RegExp(`${logged.source}|${ELECTED[port]}-\\S+ is not ready`) : logged;
}

/** Other programs on the ports that the cluster needs. */
function portHolders(
  needed: readonly number[],
  ports: readonly string[],
  processes: readonly string[],
): readonly Trait[] {
  const units = new Map(processes.map((line) => [wordsOf(line)[0], wordsOf(line)[1]]));
  return ports.flatMap((line): Trait[] => {
    const [, port = '', program = '', pid = ''] =
      /^\S+\s+\d+\s+\d+\s+\S+:(\d+)\s.*?\(\("([^"]+)",pid=(\d+)/.exec(line) ?? [];
    if (!needed.includes(Number(port)) || OF_CLUSTER.test(program) || OF_SOCKET_UNITS.test(program)) return [];
    const unit = units.get(pid) ?? '';
    const stop = stopHolder({ pid: Number(pid), ...(unit.endsWith('.service') && { unit }) });
    const text = `${program}${stop.includes(unit) ? ` (${unit})` : ''} listens on port ${port}`;
    return [
      {
        key: `holder ${port}`,
        text,
        // A setting is never missing, so only its fault counts.
        only: 'missing',
        value: '',
        weight: 9,
        breaks: 'nothing',
        signs: signsOfConflict(port),
        fault: { text },
        undoes: `stops ${program}; to keep it, give it another port instead`,
        undo: () => stop,
      },
    ];
  });
}

/** The archive of the CNI plugins also has LICENSE and README.md. */
const HAS_PROGRAM_NAME = /\/[a-z][a-z\d-]*$/;

export const files: TraitSource = {
  area: 'files',
  sections: ['links', 'files', 'directories', 'programs'],
  place: 'host',
  read: (host) => [
    ...host.lines('files').flatMap((line) => fileTraits(host, line)),
    ...host.lines('directories').flatMap((line) => pathTraits(host, line)),
    ...host.lines('programs').flatMap((line): Trait[] => {
      const [path = '', mode = '', size, real = path] = line.split('\t');
      const name = path.startsWith('/opt/cni/') ? path : (path.split('/').at(-1) ?? '');
      const isRunnable = (Number.parseInt(mode, 8) & 0o111) !== 0;
      const value = `${real === name ? '' : `${real}, `}${size} bytes${isRunnable ? '' : ', not executable'}`;
      const about = {
        place: placeOfPath(host.facts, path),
        signs: naming(path.split('/').at(-1) ?? ''),
        breaks: 'nothing',
      } as const;
      return [
        { ...about, key: `program ${name}`, text: `program ${path}`, weight: 7, only: 'missing' },
        {
          ...about,
          // Hosts can have different builds of their own programs.
          ...(isRunnable && size !== '0' && about.place === 'host' && { signs: undefined }),
          ...(!isRunnable && about.place !== 'managed-settings' && { undo: () => ['chmod', '+x', path] }),
          key: `build ${name} ${host.facts.arch}`,
          text: name,
          value,
          weight: isRunnable ? 5 : 8,
          hazardIf: isRunnable || !HAS_PROGRAM_NAME.test(path) ? undefined : 'changed',
        },
      ];
    }),
  ],
};

/** Only control planes and etcd machines have these. */
const OF_ROLE = /^\/(var\/lib\/etcd|var\/log\/kubernetes|etc\/kubernetes\/)/;
const KINDS: Readonly<Record<string, string>> = { d: 'a directory', f: 'a file', c: 'a device' };

function pathTraits({ facts }: Host, line: string): readonly Trait[] {
  const [path = '', type = '', mode = '', owner = 'root'] = line.split('\t');
  const kind = KINDS[type] ?? 'a special file';
  // find follows the links that it can.
  const value = type === 'l' ? 'a broken link' : `${kind} with mode ${mode}`;
  const about = { text: path, weight: 6, follows: OF_ROLE.test(path) ? 'role' : undefined } as const;
  const failing = (errors: string) => (path === '/' ? undefined : naming(path, { after: `.*(${errors})` }));
  const denied = failing('permission denied|not permitted');
  // An empty directory cannot stand in for etcd's data or for certificates.
  const canCreate = type === 'd' && owner === 'root' && !/^\/(var\/lib\/etcd|etc\/kubernetes)/.test(path);
  const mend = (wanted: string) => {
    const wantedMode = wanted.split(' ').at(-1) ?? '';
    if (wanted.startsWith(kind)) return ['chmod', wantedMode, path];
    if (!wanted.startsWith('a directory') || type !== 'f') return undefined;
    return inTurn(['mv', '--backup=numbered', path, `${path}.old`], ['mkdir', '-m', wantedMode, path]);
  };
  return [
    {
      ...about,
      key: `path ${path}`,
      only: 'missing',
      place: placeOfPath(facts, path),
      signs: failing('no such file'),
      restore: canCreate ? ['mkdir', '-p', '-m', mode, path] : undefined,
    },
    {
      ...about,
      key: `mode ${path}`,
      value,
      signs:
        type === 'd'
          ? denied
          : failing('permission denied|not a directory|file exists|not a (char|device)|no such file'),
      place: path.startsWith('/dev/') ? 'kernel' : 'host',
      undo: mend,
    },
    {
      ...about,
      key: `owner ${path}`,
      text: `the owner of ${path}`,
      value: owner,
      signs: denied,
      undo: (wanted) => ['chown', ...(path.startsWith('/var/lib/etcd') ? ['-R'] : []), wanted, path],
    },
  ];
}

/** Files that add to the settings of a component, which also starts without them. */
const ADDITION =
  /\/(kubelet|containerd|crio)(\.service\.d\/[^/]+\.conf|\/conf\.d\/[^/]+)$|^\/etc\/(?:default|sysconfig)\/(kubelet)$/;
const CNI_CONFIGURATION = /^\/etc\/cni\/net\.d\/[^/]+\.(conf|conflist|json)$/;

/** A file's first record has no line. */
function fileTraits(host: Host, record: string): readonly Trait[] {
  const { facts, neutral, lines } = host;
  const [path = '', ...fields] = record.split('\t');
  const line = fields.join(' ').trim();
  if (/^[#;]/.test(line) || (line === '' && fields.join('') !== '')) return [];
  // systemd and the kubelet write limits for each pod, which follow from the machine's size.
  if (/\.scope\.d\/|\/kubepods[^/]*\.slice\.d\/|\.disabled$/.test(path)) return [];
  const written = facts.files[WRITTEN_DIR + path]?.sha256;
  const about = {
    weight: /cni|containerd|crio|kubelet/.test(path) ? 7 : 4,
    isIntended: written !== undefined && written === facts.files[path]?.sha256,
    place: placeOfPath(facts, path),
  };
  if (line !== '') {
    const words = neutral(line).split(/\s+(?=--)/);
    return words.map((word) => ({
      ...about,
      key: `${path} ${word}`,
      text: withoutValue(word),
      partOf: path,
      signs: signsOf(word),
    }));
  }
  const file = { ...about, key: path, text: path, signs: naming(path) };
  // The runtime and systemd ignore other extensions.
  const disable = ['mv', path, `${path}.disabled`];
  if (CNI_CONFIGURATION.test(path) && written === undefined)
    return [{ ...file, hazardIf: 'extra', breaks: 'anything', undo: () => disable, ...displacing(host, path) }];
  const [, dropIn, , environment] = ADDITION.exec(path) ?? [];
  const program = dropIn ?? environment;
  if (program === undefined || written !== undefined) return [file];
  const undo = () => inTurn(disable, ['systemctl', 'daemon-reload'], ['systemctl', 'restart', program]);
  // The node has worked with an old file.
  return [{ ...file, undo, ...(lines('recent-files').includes(path) && { weight: 8 }) }];
}

/** containerd uses the first configuration. Multus may come first: it hands pods on to the cluster's network. */
function displacing({ spec, lines }: Host, path: string): Partial<Trait> {
  const { cni, former } = spec.networking;
  const own = { flannel: CONFLIST_PATH, cilium: CILIUM_CONFLIST_PATH, none: '' }[cni];
  if (!isOurs(spec, 'pod-network') || former !== undefined || path >= own || path === HOLD_CONFLIST_PATH) return {};
  const content = lines('files').filter((line) => line.startsWith(`${path}\t`));
  if (!content.some((line) => line.includes('"host-local"')) || content.some((line) => /multus/.test(line))) return {};
  return {
    fault: {
      text: `${path} comes before ${own}, and assigns addresses of its own`,
      stopsPods: true,
      strandsPods: true,
    },
    undoes: 'disables the file; then replace the pods that have started on this node since it appeared',
  };
}

/** The errors that a line of configuration can cause. */
function signsOf(line: string): RegExp | undefined {
  if (/https?_proxy/i.test(line)) return /proxyconnect/;
  if (line.startsWith('LimitNOFILE')) return TOO_MANY_FILES;
  const flag = /--[a-z][a-z-]+/.exec(line)?.[0];
  return flag === undefined ? undefined : naming(flag);
}

/** Any value may be a credential, so only switches and small numbers are shown. */
function withoutValue(line: string): string {
  const [, name, value = ''] = /^[{\s"']*(-{0,2}[A-Za-z][\w.-]{0,60})["']?\s*[=:]\s*([^=\s].*)$/.exec(line) ?? [];
  if (name === undefined) return /^(blacklist|install) [\w-]+/.exec(line)?.[0] ?? '';
  const plain = /^["']?(true|false|yes|no|systemd|cgroupfs|\d{1,5}[KMG%]?)["']?,?$/.exec(value)?.[1];
  const variable = name === 'Environment' ? /^"?([A-Za-z_]+)=[^=]/.exec(value)?.[1] : undefined;
  return plain === undefined || isSecretName(name) ? (variable ?? name) : `${name}=${plain}`;
}
