// Whether iptables' filter table drops a new connection. UDP, VRRP and pods cannot be probed before the cluster runs.
import { type Cidr, parseCidr } from '../../spec/network/cidr.ts';

/** Undefined: it depends on something that is not known. */
export type Match = boolean | undefined;

export interface Packet {
  readonly chain: 'INPUT' | 'FORWARD';
  readonly protocol: 'tcp' | 'udp' | 'vrrp';
  readonly port?: number;
  readonly isFrom: (network: Cidr) => Match;
  readonly isTo: (network: Cidr) => Match;
}

interface Rule {
  readonly conditions: readonly ((packet: Packet) => Match)[];
  readonly target: string | undefined;
}

/** `lines`: the output of `iptables -S`. The test is true only for a packet that no reading of the rules accepts. */
export function dropTest(lines: readonly string[]): (packet: Packet) => boolean {
  const chains = new Map<string, Rule[]>();
  for (const line of lines) {
    const [verb, chain = '', ...words] = line.match(/"(?:\\.|[^"\\])*"|\S+/g) ?? [];
    if (!chains.has(chain)) chains.set(chain, []);
    if (verb === '-A') chains.get(chain)?.push(parseRule(words));
  }
  /** The best that can happen to the packet at a target. */
  const follow = (target: string | undefined, packet: Packet): 'accept' | 'return' | 'drop' => {
    if (target === 'DROP' || target === 'REJECT') return 'drop';
    if (target === undefined || target === 'LOG') return 'return';
    const rules = chains.get(target);
    if (rules === undefined) return 'accept';
    let mayReturn = false;
    for (const { conditions, target: next } of rules) {
      const matches = conditions.map((condition) => condition(packet));
      if (matches.includes(false)) continue;
      const outcome = next === 'RETURN' ? undefined : follow(next, packet);
      if (outcome === 'accept') return outcome;
      mayReturn ||= next === 'RETURN';
      if (outcome !== 'return' && !matches.includes(undefined)) return mayReturn ? 'return' : 'drop';
    }
    return 'return';
  };
  return (packet) => {
    const outcome = follow(packet.chain, packet);
    return outcome === 'drop' || (outcome === 'return' && lines.includes(`-P ${packet.chain} DROP`));
  };
}

function parseRule(words: readonly string[]): Rule {
  const conditions: ((packet: Packet) => Match)[] = [];
  for (const [index, option] of words.entries()) {
    const value = words[index + 1] ?? '';
    if (option === '-j') return { conditions, target: value };
    // ufw writes no goto, so this one is not followed.
    if (option === '-g') return { conditions, target: 'ACCEPT' };
    if (!option.startsWith('-') || option === '-m' || option === '--comment') continue;
    const condition = conditionOf(option, value);
    conditions.push(words[index - 1] === '!' ? (packet) => not(condition(packet)) : condition);
  }
  return { conditions, target: undefined };
}

const not = (match: Match): Match => (match === undefined ? undefined : !match);

const PROTOCOL_NUMBERS = { tcp: '6', udp: '17', vrrp: '112' } as const;

function conditionOf(option: string, value: string): (packet: Packet) => Match {
  const network = parseCidr(value);
  switch (option) {
    case '-s':
      return ({ isFrom }) => network && isFrom(network);
    case '-d':
      return ({ isTo }) => network && isTo(network);
    case '-p':
      return ({ protocol }) => value === protocol || value === PROTOCOL_NUMBERS[protocol];
    case '--dport':
    case '--dports': {
      const ranges = value.split(',').map((range) => range.split(':').map(Number));
      return ({ port }) =>
        port === undefined ? undefined : ranges.some(([first = 0, last = first]) => first <= port && port <= last);
    }
    case '--ctstate':
    case '--state':
      return () => value.includes('NEW') || (value.includes('NAT') ? undefined : false);
    case '-i':
    case '-o':
      return () => (value === 'lo' || value === 'docker0' ? false : undefined);
    default:
      return () => undefined;
  }
}
