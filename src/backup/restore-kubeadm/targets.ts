// Decides which machines of cluster.yaml a backup can restore.

import { isIP, isIPv4 } from 'node:net';
import { type SavedMachine, savedFile } from '../../backup-archive/machine-files.ts';
import type { OpenArchive } from '../../backup-archive/open.ts';
import { forHost } from '../../change/kubeadm/for-host.ts';
import type { Observation } from '../../cluster/observed.ts';
import { QuorateError } from '../../core/errors.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import { machinesWithOwnFiles } from '../../node/jobs/machine-files.ts';
import { hasCaHash, parseCertificate, tryParseCertificate } from '../../pki/inspect.ts';
import { identityOf } from '../../spec/owners.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { makerOf } from '../saved-machines.ts';

export interface Target {
  readonly machine: MachineSpec;
  readonly saved: SavedMachine;
}

export interface Targets {
  readonly restored: readonly Target[];
  /** Machines for which the backup has no fitting files. They are stopped, and have to join again. */
  readonly leftOut: readonly { readonly machine: MachineSpec; readonly why: string }[];
  /** The cluster's CA, as PEM. */
  readonly ca: string;
  /** False if the endpoint of cluster.yaml is newer than the backup's certificates. */
  readonly hasEndpoint: boolean;
  readonly warnings: readonly string[];
}

type Backup = Pick<OpenArchive, 'meta' | 'machines'>;

/** Throws WRONG_CLUSTER, MACHINE_UNREACHABLE, and MACHINE_UNFIT if no control plane or no member would remain. */
export function chooseTargets(spec: ClusterSpec, observed: Observation, backup: Backup): Targets {
  const maker = makerOf(backup);
  const ca = savedFile(maker, maker.layout.caFile)?.content.toString() ?? '';
  if (!hasCaHash(ca, identityOf(spec)?.ca ?? '')) {
    const text = `the backup is from another cluster named ${spec.name}: its CA is not that of spec.adopted.ca`;
    throw new QuorateError('WRONG_CLUSTER', text, { hint: 'choose another backup: quorate backup list' });
  }
  refuseUnreachable(spec, observed);
  const sorted = machinesWithOwnFiles(spec).map((machine) => {
    const saved = backup.machines?.find(({ name }) => name === machine.name);
    return { machine, saved, why: whyLeftOut(machine, saved, observed) };
  });
  const found = sorted.flatMap(({ machine, saved, why }) => (saved && why === undefined ? [{ machine, saved }] : []));
  const leftOut = sorted.flatMap(({ machine, why }) => (why === undefined ? [] : [{ machine, why }]));
  requireCluster(found, leftOut, backup);
  const keyed = found.map(({ machine, saved }) => ({ machine, saved: withEncryptionOf(maker, saved) }));
  const adapted = keyed.map((target) => adapt(target, observed.machines[target.machine.name]?.facts));
  const restored = adapted.map(({ machine, saved }) => ({ machine, saved }));
  const warnings = [
    ...leftOut.map(({ machine, why }) => `${machine.name} is stopped and not restored: ${why}`),
    ...adapted.flatMap(({ changes }) => changes),
    ...keyed
      .filter(({ saved }, index) => saved !== found[index]?.saved)
      .map(
        ({ saved }) =>
          `${saved.name} gets the encryption configuration of ${maker.name}: its own, of ${saved.savedAt}, differs`,
      ),
    ...restored.flatMap(({ saved }) =>
      saved.skipped.map((path) => `the backup lacks ${path} of ${saved.name}: it was too large`),
    ),
  ];
  const served = savedFile(maker, maker.layout.apiServer?.certificateFile)?.content.toString();
  const { host, isDirect } = spec.endpoint;
  const hasEndpoint = isDirect === true || isValidFor(served, host);
  return { restored, leftOut, ca, hasEndpoint, warnings };
}

/** The host's interface can have another name than in the backup. `changes`: a sentence for each file. */
function adapt({ machine, saved }: Target, facts: MachineFacts | undefined): Target & { readonly changes: string[] } {
  const host = { ...saved, interface: facts?.interface, interfaces: facts?.interfaces };
  const [files, changes] = [new Map(saved.files), [] as string[]];
  for (const [path, file] of saved.files) {
    const content = Buffer.from(forHost(file.content.toString('latin1'), saved, host), 'latin1');
    if (content.equals(file.content)) continue;
    files.set(path, { ...file, content });
    changes.push(`${saved.name} gets ${path} with its own interface, ${host.interface}`);
  }
  return { machine, saved: changes.length === 0 ? saved : { ...saved, files }, changes };
}

function isValidFor(pem: string | undefined, host: string): boolean {
  if (pem === undefined || tryParseCertificate(pem) === undefined) return true;
  const certificate = parseCertificate(pem);
  return (isIP(host) ? certificate.checkIP(host) : certificate.checkHost(host)) !== undefined;
}

/** An unreachable machine may still serve, or return later with the old data. */
function refuseUnreachable(spec: ClusterSpec, { machines }: Observation): void {
  const unreachable = machinesWithOwnFiles(spec).filter(({ name }) => machines[name]?.facts === undefined);
  if (unreachable.length === 0) return;
  const reasons = unreachable.map(({ name }) => `  ${name}: ${machines[name]?.error?.message ?? 'no answer'}`);
  const text = `the old control plane cannot be stopped on unreachable machines\n${reasons.join('\n')}`;
  throw new QuorateError('MACHINE_UNREACHABLE', text, {
    hint: 'bring the machine back, or an empty host at its address; if it is permanently lost, remove it from cluster.yaml',
  });
}

function whyLeftOut({ name, address }: MachineSpec, saved: SavedMachine | undefined, { machines }: Observation) {
  if (saved === undefined) return 'the backup has no files of it';
  const peers = (saved.layout.member?.peerUrls ?? []).map(hostOf).filter((host) => isIPv4(host));
  const own = [address, ...(machines[name]?.facts?.addresses ?? [])];
  const absent = [saved.address, ...peers].find((wanted) => !own.includes(wanted));
  return absent && `its certificates and manifests are for the address ${absent}`;
}

export function hostOf(url: string): string {
  return URL.canParse(url) ? new URL(url).hostname : url;
}

function requireCluster(found: readonly Target[], leftOut: Targets['leftOut'], { machines = [] }: Backup): void {
  const lacks = (part: 'apiServer' | 'member') => !found.some(({ saved }) => saved.layout[part] !== undefined);
  const undirected = found.find(({ saved: { layout } }) => layout.member && layout.member.dataDir === undefined);
  if (undirected !== undefined || !machines.some(({ layout }) => layout.member !== undefined)) {
    const why = undirected ? `etcd on ${undirected.saved.name} has no --data-dir` : 'no machine in it runs etcd';
    throw new QuorateError('MACHINE_UNFIT', `quorate cannot restore this backup: ${why}`, {
      hint: 'get its snapshot for etcdutl: age -d -i KEY ARCHIVE | tar -x snapshot.db',
    });
  }
  if (!lacks('apiServer') && !lacks('member')) return;
  const what = lacks('apiServer') ? 'control plane' : 'etcd member';
  const reasons = leftOut.map(({ machine, why }) => `\n  ${machine.name}: ${why}`).join('');
  const known = machines.map(({ name, address }) => `${name} at ${address}`).join(', ');
  throw new QuorateError('MACHINE_UNFIT', `no ${what} of cluster.yaml fits the files in the backup${reasons}`, {
    hint: `give hosts the names and addresses of the backup, also in cluster.yaml: ${known}`,
  });
}

/** Only the maker's keys are known to fit the snapshot: a machine that was off may have missed a new key. */
function withEncryptionOf(maker: SavedMachine, saved: SavedMachine): SavedMachine {
  const wanted = savedFile(maker, maker.layout.apiServer?.encryptionFile);
  const own = savedFile(saved, saved.layout.apiServer?.encryptionFile);
  if (wanted === undefined || own === undefined || own.content.equals(wanted.content)) return saved;
  return { ...saved, files: new Map(saved.files).set(own.path, { ...own, content: wanted.content }) };
}
