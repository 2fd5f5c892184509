// Traits of services, programs and their configuration files.
import { isSecretName } from '../../core/secret-patterns.ts';
import { OBSERVED_UNITS } from '../../node/catalogue.ts';
import { WRITTEN_DIR } from '../../node/paths.ts';
import { type Host, type Trait, type TraitSource, wordsOf } from './trait.ts';

/** Services that change packets, addresses, cgroups or the clock, or that the kubelet needs. */
const INFLUENTIAL =
  /^(firewalld|ufw|nftables|docker|NetworkManager|systemd-(networkd|resolved|timesyncd|oomd)|chrony|ntp|dbus|iscsid|multipathd|fapolicyd|fail2ban|dnsmasq|earlyoom)/;

/** Units and processes without which a machine stops serving. ps cuts a name after 15 characters. */
const ESSENTIAL = /^(kube(let|-[a-z-]+)|containerd|crio|etcd|flanneld|cilium-agent|keepalived)(\.service)?$/;

export const services: TraitSource = {
  area: 'services',
  sections: ['units', 'unit-files', 'processes', 'limits', 'ports'],
  read: ({ lines }) => [
    ...lines('unit-files').flatMap((line): Trait[] => {
      const [unit = '', state = ''] = wordsOf(line);
      if (!state.startsWith('masked')) return [];
      const undo = () => ['systemctl', 'unmask', ...(state === 'masked' ? [] : ['--runtime']), unit];
      const weight = OBSERVED_UNITS.includes(unit) || INFLUENTIAL.test(unit) ? 8 : 4;
      const hazardIf = ESSENTIAL.test(unit) ? 'extra' : undefined;
      return [{ key: `masked ${unit}`, text: `masked unit ${unit}`, weight, only: 'extra', hazardIf, undo }];
    }),
    ...lines('units').flatMap((line): Trait[] => {
      const [unit = '', , state] = wordsOf(line);
      if (state === 'failed' && !unit.endsWith('.scope'))
        return [{ key: `failed ${unit}`, text: `failed unit ${unit}`, weight: 4, only: 'extra' }];
      const isKnown = unit.endsWith('.service') && INFLUENTIAL.test(unit) && !unit.includes('dispatcher');
      return isKnown ? [{ key: `running ${unit}`, text: `running unit ${unit}`, weight: 5 }] : [];
    }),
    ...lines('processes').map((line): Trait => {
      const name = wordsOf(line).slice(1).join(' ');
      const hazardIf = ESSENTIAL.test(name) ? 'extra' : undefined;
      return {
        key: `stopped ${name}`,
        text: `process ${name}, stopped by a signal`,
        weight: 8,
        only: 'extra',
        hazardIf,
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
      };
    }),
    ...listeners(lines('ports')),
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
    return value ? { key: `port ${port}`, text: `the listener on port ${port}`, value, weight: 8 } : [];
  });
}

/** The archive of the CNI plugins also has LICENSE and README.md. */
const HAS_PROGRAM_NAME = /\/[a-z][a-z\d-]*$/;

export const files: TraitSource = {
  area: 'files',
  sections: ['links', 'files', 'directories', 'programs'],
  read: (host) => [
    ...host.lines('files').flatMap((line) => fileTraits(host, line)),
    ...host.lines('directories').flatMap((line): Trait[] => {
      const [path = '', type = '', mode] = line.split('\t');
      const kind = { d: 'a directory', f: 'a file', c: 'a device' }[type] ?? 'a special file';
      // find follows the links that it can.
      const value = type === 'l' ? 'a broken link' : `${kind} with mode ${mode}`;
      return [
        { key: `path ${path}`, text: path, weight: 6, only: 'missing' },
        { key: `mode ${path}`, text: path, value, weight: 6 },
      ];
    }),
    ...host.lines('programs').flatMap((line): Trait[] => {
      const [path = '', mode = '', size, real = path] = line.split('\t');
      const name = path.startsWith('/opt/cni/') ? path : (path.split('/').at(-1) ?? '');
      const isRunnable = (Number.parseInt(mode, 8) & 0o111) !== 0;
      const value = `${real === name ? '' : `${real}, `}${size} bytes${isRunnable ? '' : ', not executable'}`;
      return [
        { key: `program ${name}`, text: `program ${path}`, weight: 7, only: 'missing' },
        {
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

/** A file's first record has no line. */
function fileTraits({ facts, neutral }: Host, record: string): readonly Trait[] {
  const [path = '', ...fields] = record.split('\t');
  const line = fields.join(' ').trim();
  if (/^[#;]/.test(line) || (line === '' && fields.join('') !== '')) return [];
  // systemd and the kubelet write limits for each pod, which follow from the machine's size.
  if (/\.scope\.d\/|\/kubepods[^/]*\.slice\.d\//.test(path)) return [];
  const written = facts.files[WRITTEN_DIR + path]?.sha256;
  const about = {
    weight: /cni|containerd|crio|kubelet/.test(path) ? 7 : 4,
    isIntended: written !== undefined && written === facts.files[path]?.sha256,
  };
  // The runtime watches this directory, and ignores other extensions.
  const undo = path.startsWith('/etc/cni/') ? () => ['mv', path, `${path}.disabled`] : undefined;
  const hazardIf = /^\/etc\/cni\/net\.d\/[^/]+\.(conf|conflist|json)$/.test(path) ? 'extra' : undefined;
  if (line === '') return [{ ...about, key: path, text: path, hazardIf, undo }];
  const words = neutral(line).split(/\s+(?=--)/);
  return words.map((word) => ({ ...about, key: `${path} ${word}`, text: withoutValue(word), partOf: path }));
}

/** Any value may be a credential, so only switches and small numbers are shown. */
function withoutValue(line: string): string {
  const [, name, value = ''] = /^[{\s"']*(-{0,2}[A-Za-z][\w.-]{0,60})["']?\s*[=:]\s*([^=\s].*)$/.exec(line) ?? [];
  if (name === undefined) return /^(blacklist|install) [\w-]+/.exec(line)?.[0] ?? '';
  const plain = /^["']?(true|false|yes|no|systemd|cgroupfs|\d{1,5}[KMG%]?)["']?,?$/.exec(value)?.[1];
  const variable = name === 'Environment' ? /^"?([A-Za-z_]+)=[^=]/.exec(value)?.[1] : undefined;
  return plain === undefined || isSecretName(name) ? (variable ?? name) : `${name}=${plain}`;
}
