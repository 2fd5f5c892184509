// A machine's settings as traits: statements that are equal on machines that are configured alike.

import type { Place } from '../../cluster/advice/remedies.ts';
import { parseJson, shellJoin } from '../../core/text.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import { type Cidr, cidrContains, parseCidr, parseIPv4 } from '../../spec/network/cidr.ts';
import {
  API_SERVER_PORT,
  CILIUM_HEALTH_PORT,
  MEMBERLIST_PORT,
  NODE_BALANCER_PORT,
  PORTS_IN_USE,
  vxlanPortOf,
} from '../../spec/network/ports.ts';
import type { ClusterSpec } from '../../spec/types.ts';

export interface Trait {
  /** Has no address, name or number that is the machine's own. */
  readonly key: string;
  /** As this machine has it. It is printed, so it holds no secret. */
  readonly text: string;
  /** Makes it a setting, which is compared only between machines that have it. Otherwise its presence counts. */
  readonly value?: string;
  /** How often such a difference breaks a node: 1 (seldom) to 9. */
  readonly weight: number;
  /** The `text` of the file or table that it is a line of. */
  readonly partOf?: string;
  /** The other direction is harmless. */
  readonly only?: 'extra' | 'missing';
  /** The deviation that could cut the machine off or stop it. Never one that pods or the virtual IP can cause. */
  readonly hazardIf?: 'extra' | 'missing' | 'changed' | 'lower';
  /** role: it follows from the machine's role. size: the kernel derives the number from CPUs or memory. */
  readonly follows?: 'role' | 'size';
  /** It is as quorate wrote it for this machine. */
  readonly isIntended?: boolean;
  /** The command that removes it, or that gives it the peers' value. */
  readonly undo?: (peersValue: string) => readonly string[] | undefined;
  /** What `undo` does, if it does not just remove the difference. */
  readonly undoes?: string;
  /** The command that gives it to a machine that lacks it. */
  readonly restore?: readonly string[];
  /** Default: that of its source. */
  readonly place?: Place;
  /** Matches the errors that point to it. */
  readonly signs?: RegExp;
  /** What a hazardous or heavy deviation explains without such an error. Default: follows from its source. */
  readonly breaks?: 'network' | 'node' | 'anything' | 'nothing';
  /** Set if it is wrong on any machine. */
  readonly fault?: {
    readonly text: string;
    readonly stopsPods?: true;
    /** With `stopsPods`: new pods start, and are unreachable. */
    readonly strandsPods?: true;
  };
}

export interface Link {
  readonly ifname: string;
  readonly flags?: readonly string[];
  readonly mtu?: number;
  readonly master?: string;
  readonly linkinfo?: { readonly info_kind?: string; readonly info_data?: { readonly port?: number } };
}

export interface Host {
  readonly spec: ClusterSpec;
  readonly facts: MachineFacts;
  readonly links: readonly Link[];
  /** The output of one section of describe-host.sh. */
  lines(section: string): readonly string[];
  /** One name for the same device on every machine. Undefined for a pod's device, or one that is gone. */
  device(name: string): string | undefined;
  /** Replaces addresses, host names and device names by what they stand for. */
  neutral(text: string): string;
}

export interface TraitSource {
  /** For messages and JSON: `routes`. */
  readonly area: string;
  readonly sections: readonly string[];
  readonly place: Place;
  /** It ranks higher when the symptom is a lost connection. */
  readonly isNetwork?: true;
  read(host: Host): readonly Trait[];
}

export const UPLINK = 'UPLINK';
export const OTHER_NIC = 'NIC';
export const PODS = 'PODS';

/** The sections that the script completed. */
export function parseSections(output: string): ReadonlyMap<string, readonly string[]> {
  const sections = [...output.matchAll(/^@([a-z-]+)\n([\s\S]*?)^@exit (\d+)$/gm)];
  return new Map(
    sections
      .filter(([, , , code]) => code === '0')
      .map(([, name = '', text = '']) => [name, text.split('\n').filter((line) => line.trim() !== '')]),
  );
}

/** `all`: the facts of every machine, because a rule or a file may name any of them. */
export function hostOf(
  spec: ClusterSpec,
  facts: MachineFacts,
  all: readonly MachineFacts[],
  sections: ReadonlyMap<string, readonly string[]>,
): Host {
  const lines = (section: string) => sections.get(section) ?? [];
  const parsed = parseJson(lines('links').join(''));
  const links: readonly Link[] = Array.isArray(parsed) ? parsed : [];
  const devices = new Map(links.map((link) => [link.ifname, deviceName(link, facts.interface)]));
  const names = new Set([...spec.machines.map(({ name }) => name), ...all.map(({ hostname }) => hostname)]);
  const address = addressNames(spec, all);
  const word = (text: string) => (names.has(text) ? 'HOST' : (devices.get(text) ?? text));
  const neutral = (text: string) =>
    text
      .replace(/\b[0-9a-f]{2}(:[0-9a-f]{2}){5}\b/gi, 'MAC')
      .replace(/(?<![\w:])(?=[0-9a-f:]*::|([0-9a-f]+:){7})[0-9a-f]{4}:[0-9a-f:]+(\/\d+)?/gi, 'IPV6')
      .replace(/\b\d+(\.\d+){3}(\/\d+)?/g, address)
      .replace(/[\w.-]+/g, word)
      .replace(/\b(LAN|PODS|IPV6)(,\s*\1\b)+/g, '$1');
  return { spec, facts, links, lines, device: (name) => devices.get(name), neutral };
}

function deviceName({ ifname, linkinfo }: Link, uplink: string): string | undefined {
  if (ifname === uplink) return UPLINK;
  const kind = linkinfo?.info_kind;
  if (ifname === 'lo' || ifname.startsWith('cilium_')) return ifname;
  if (kind === 'veth' || kind === 'netkit' || kind === 'ifb') return undefined;
  return kind === undefined || kind === 'vlan' || kind === 'bond' ? OTHER_NIC : ifname;
}

function addressNames({ networking, machines }: ClusterSpec, all: readonly MachineFacts[]): (text: string) => string {
  const cidrs = (texts: readonly string[]): readonly Cidr[] => texts.flatMap((text) => parseCidr(text) ?? []);
  const uplinks = all.flatMap((facts) => (facts.networks ?? []).filter(({ device }) => device === facts.interface));
  const networks = [
    [PODS, cidrs([networking.podSubnet])],
    ['LAN', cidrs([...uplinks.map(({ cidr }) => cidr), ...machines.map(({ address }) => `${address}/32`)])],
  ] as const;
  return (text) => {
    const address = parseIPv4(text.split('/')[0] ?? '') ?? 0;
    return networks.find(([, own]) => own.some((cidr) => cidrContains(cidr, address)))?.[0] ?? text;
  };
}

export const wordsOf = (line: string): readonly string[] => line.trim().split(/\s+/);

/** The ports without which a node or a control plane fails. */
export function clusterPorts({ endpoint, networking }: ClusterSpec): readonly number[] {
  const others = [API_SERVER_PORT, NODE_BALANCER_PORT, CILIUM_HEALTH_PORT, MEMBERLIST_PORT];
  return [...PORTS_IN_USE, ...others, endpoint.port, vxlanPortOf(networking)];
}

/** One command that runs all, and stops at the first failure. */
export function inTurn(...commands: readonly (readonly string[])[]): readonly string[] {
  return commands.length === 1 ? (commands[0] ?? []) : ['sh', '-c', commands.map(shellJoin).join(' && ')];
}

/** Matches an error that has the whole word or path. `before` and `after` are patterns. */
export function naming(word: string, { before = '', after = '' } = {}): RegExp {
  return new RegExp(`${before || '(?<![\\w-])'}${RegExp.escape(word)}(?![\\w-])${after}`);
}
