// etcd and its etcdctl. A member is up while its process runs, and only a majority of the voters has a leader.
import type { FakeAnswer } from '../fake-machines/fake-machine.ts';
import { ETCD_WAL, type Host } from './host.ts';

interface Member {
  readonly id: number;
  readonly name: string;
  readonly address: string;
  isLearner: boolean;
  /** If it is not the usual one. */
  peerUrl?: string;
}

export interface EtcdState {
  members: Member[];
  /** The last member ID that was given out. */
  ids: number;
  leader: number;
  revision: number;
  /** Names of lost members that another process plays. */
  standIns: string[];
  isDowngrading?: boolean;
}

const json = (value: unknown): FakeAnswer => ({ stdout: JSON.stringify(value) });
const failure = (text: string): FakeAnswer => ({ exitCode: 1, stderr: `Error: ${text}\n` });
const urlOf = ({ address }: Member, port: number): string => `https://${address}:${port}`;

export class Etcd {
  readonly state: EtcdState;
  readonly #hosts: readonly Host[];

  constructor(hosts: readonly Host[], state: EtcdState) {
    this.#hosts = hosts;
    this.state = state;
  }

  add({ spec: { name, address } }: Host, isLearner = false): void {
    this.state.members.push({ id: ++this.state.ids, name, address, isLearner });
  }

  memberOn({ spec }: Host): Member | undefined {
    return this.state.members.find(({ address }) => address === spec.address);
  }

  #hostOf({ address }: Member): Host | undefined {
    return this.#hosts.find(({ spec }) => spec.address === address);
  }

  #isUp(member: Member): boolean {
    return this.#hostOf(member)?.serves('etcd') === true;
  }

  get hasQuorum(): boolean {
    const voters = this.state.members.filter(({ isLearner }) => !isLearner);
    const up = voters.filter((member) => this.#isUp(member) || this.state.standIns.includes(member.name));
    return up.length > voters.length / 2;
  }

  /** True if clients of this host's member can read and write. */
  servesOn(host: Host): boolean {
    return this.memberOn(host)?.isLearner === false && host.serves('etcd') && this.hasQuorum;
  }

  reconcile(): void {
    const up = this.state.members.filter((member) => this.#isUp(member));
    for (const host of up.map((member) => this.#hostOf(member)))
      if (!host?.files.has(ETCD_WAL)) host?.write(ETCD_WAL, '');
    if (!this.hasQuorum) this.state.leader = 0;
    else if (!up.some(({ id }) => id === this.state.leader))
      this.state.leader = up.find(({ isLearner }) => !isLearner)?.id ?? 0;
  }

  /** `endpoint status` of the members at these URLs that are up. */
  status(urls: readonly string[]): FakeAnswer {
    const { members, leader, revision } = this.state;
    const asked = members.filter((member) => urls.includes(urlOf(member, 2379)) && this.#isUp(member));
    const sizes = { dbSize: 2 ** 30, dbSizeInUse: 2 ** 22, raftTerm: 2, raftIndex: 9, raftAppliedIndex: 9 };
    return json(
      asked.map((member) => ({
        Endpoint: urlOf(member, 2379),
        Status: {
          header: { member_id: member.id, revision },
          version: this.#hostOf(member)?.versionOf('etcd'),
          leader,
          downgradeInfo: { enabled: this.state.isDowngrading },
          ...sizes,
        },
      })),
    );
  }

  /** Against the host's own member. */
  etcdctl(host: Host, args: readonly string[]): FakeAnswer {
    const own = this.memberOn(host);
    if (own === undefined || !this.#isUp(own)) return failure('connection refused');
    const [noun, verb = '', operand = ''] = args.filter((word) => !word.startsWith('-'));
    if (noun === 'endpoint' && verb === 'status') return this.status([urlOf(own, 2379)]);
    if (!this.hasQuorum && !args.includes('--consistency=s')) return failure('context deadline exceeded');
    if (noun === 'member') return this.#membership(verb, operand, args);
    if (noun === 'downgrade') this.state.isDowngrading = verb === 'enable';
    if (noun === 'move-leader') this.state.leader = Number.parseInt(verb, 16);
    return args.includes('json') ? json({ header: { revision: this.state.revision } }) : {};
  }

  #membership(verb: string, operand: string, args: readonly string[]): FakeAnswer {
    const { state } = this;
    const member = state.members.find(({ id }) => id.toString(16) === operand);
    if (verb === 'promote' && member) {
      if (!this.#isUp(member)) return failure('can only promote a learner member which is in sync with leader');
      member.isLearner = false;
    }
    if (verb === 'update' && member) member.peerUrl = args.at(-1)?.replace('--peer-urls=', '');
    if (verb === 'remove') state.members = state.members.filter((other) => other !== member);
    if (verb === 'add') {
      for (const host of this.#hosts) if (host.spec.name === operand) this.add(host, true);
      return { stdout: `ETCD_INITIAL_CLUSTER="${state.members.map((one) => `${one.name}=${urlOf(one, 2380)}`)}"\n` };
    }
    const members = state.members.map((one) => ({
      ...{ ID: one.id, name: one.name, isLearner: one.isLearner },
      ...{ peerURLs: [one.peerUrl ?? urlOf(one, 2380)], clientURLs: [urlOf(one, 2379)] },
    }));
    return json({ members });
  }
}
