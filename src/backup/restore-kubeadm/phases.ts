import type { SavedMachine } from '../../backup-archive/machine-files.ts';
import { type Phase, SERIAL_LANE, type Step } from '../../change/plan/step.ts';
import { fenceKubeadmMachine } from '../../change/recovery/fence-kubeadm.ts';
import type { Learned } from '../../change/recovery/rewind/learned.ts';
import { restoreData } from '../../change/recovery/rewind/member-data.ts';
import { highestRevision } from '../../change/recovery/rewind/revision.ts';
import { databaseDeadlineMs } from '../../cluster/etcd/deadline.ts';
import { probeApiServer } from '../../cluster/kube/probe.ts';
import type { Context } from '../../core/context.ts';
import { hostPort } from '../../core/network/host-port.ts';
import { count } from '../../core/terminal/format.ts';
import { waitFor } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { Machine } from '../../machines/machine.ts';
import { apiPortOf } from '../../node/facts/layout.ts';
import { runScript } from '../../node/scripts/script.ts';
import { machinesOf } from '../../spec/types.ts';
import { newRevision, type RestoreSource, revisionStep } from '../restore/fence.ts';
import { snapshotSupply } from '../restore/snapshot.ts';
import { API_DEADLINE_MS } from '../restore/start.ts';
import { renewExpiredSteps } from './expired.ts';
import { filesOfStage, putFiles } from './files.ts';
import finishMember from './finish-restored-member.sh';
import prepareHost from './prepare-restored-host.sh';
import type { Targets } from './targets.ts';

export interface KubeadmSource extends Omit<RestoreSource, 'material'>, Targets {
  /** By machine: the path on this host of the binary for its architecture. */
  readonly etcdutl: Readonly<Record<string, string>>;
  /** Where machines keep the files that this run replaces. */
  readonly savedDir: string;
}

type Run = (ctx: Context, remote: Machine, fleet: Fleet) => Promise<unknown>;

function stepOn(machine: string, id: string, title: string, why: string, run: Run): Step {
  return {
    id: `${machine}/${id}`,
    lane: machine,
    machine,
    title,
    why,
    run: (ctx, { fleet }) => run(ctx, fleet.machine(machine), fleet),
  };
}

export function fencePhase({ meta, restored, leftOut, savedDir }: KubeadmSource): Phase {
  const fence = (name: string, saved?: SavedMachine) =>
    stepOn(
      name,
      'fence',
      'stop its control plane, and move its manifests and data aside',
      'nothing may serve or vote with the old data',
      async (ctx, remote): Promise<Learned> => {
        const revisions = await fenceKubeadmMachine(ctx, remote, savedDir, saved?.layout.member);
        return { seenRevision: highestRevision(revisions, meta.revision) };
      },
    );
  return {
    id: 'fence-control-planes',
    issuesCertificates: true,
    title: 'Stop the old control plane',
    plan: (spec, observed) => [
      ...restored.map(({ saved }) => fence(saved.name, saved)),
      ...leftOut.map(({ machine }) => fence(machine.name)),
      ...machinesOf(spec, 'worker').flatMap(({ name }) => (observed.machines[name]?.facts ? revisionStep(name) : [])),
    ],
  };
}

export function filesPhase({ restored, savedDir }: KubeadmSource): Phase {
  const filesStep = (saved: SavedMachine) => {
    const files = filesOfStage(saved, 'base').filter(({ type }) => type !== 'directory');
    const title = `write its ${count(files.length, 'file')} of ${saved.savedAt}`;
    return stepOn(
      saved.name,
      'files',
      title,
      "only these keys can decrypt the backup's Secrets and verify its tokens",
      async (ctx, remote) => {
        await putFiles(ctx, remote, saved, 'base', savedDir);
        const settings = files
          .map(({ path }) => path)
          .filter((path) => /^\/etc\/(modules-load|sysctl)\.d\//.test(path));
        const entries = saved.hostEntries.map(({ address, name }) => `${address} ${name}`);
        await runScript(ctx, remote, prepareHost, [...settings, ...entries]);
      },
    );
  };
  return {
    id: 'restore-files',
    title: "Restore the machines' files",
    plan: (spec, { takenAtMs }) =>
      restored.flatMap(({ saved }) => [filesStep(saved), ...renewExpiredSteps(spec, saved, takenAtMs)]),
  };
}

export function membersPhase(source: KubeadmSource): Phase {
  const { meta, restored, etcdutl, savedDir } = source;
  const members = restored.flatMap(({ saved }) =>
    saved.layout.member ? [{ saved, member: saved.layout.member }] : [],
  );
  const cluster = members.flatMap(({ member }) => member.peerUrls.map((url) => `${member.name}=${url}`)).join(',');
  return {
    id: 'restore-members',
    title: 'Restore the etcd members',
    plan: (_spec, _observed, results = []) => {
      const supply = snapshotSupply(
        source,
        members.map(({ saved }) => saved.name),
      );
      return members.flatMap(({ saved, member: { name, peerUrls, dataDir = '', walDir = '' } }) => [
        stepOn(
          saved.name,
          'snapshot',
          `restore the snapshot of ${meta.takenAt} (revision ${meta.revision}) into ${dataDir}`,
          'all members begin with the same data, in a new etcd cluster',
          async (ctx, remote, fleet) => {
            await supply(ctx, fleet, saved.name);
            const member = { name, peerUrls: peerUrls.join(','), cluster, dataDir, etcdutl: etcdutl[saved.name] };
            await restoreData(ctx, remote, member, source, newRevision(source, results));
            await runScript(ctx, remote, finishMember, [dataDir, walDir]);
          },
        ),
        stepOn(
          saved.name,
          'member',
          'start only its etcd member',
          'its data is compared with the backup before anything writes to it',
          async (ctx, remote) => {
            await putFiles(ctx, remote, saved, 'etcd', savedDir);
            await startUnit(ctx, remote, saved.layout.components.etcd?.unit ?? 'kubelet.service');
          },
        ),
      ]);
    },
  };
}

/** Does not wait: etcd reports its start only once it has a quorum. */
async function startUnit(ctx: Context, remote: Machine, unit: string, verb = 'start'): Promise<void> {
  await remote.exec(ctx, ['systemctl', 'enable', '--quiet', unit]);
  await remote.exec(ctx, ['systemctl', 'reset-failed', unit], { allowFailure: true });
  await remote.exec(ctx, ['systemctl', verb, '--no-block', unit]);
}

export function startPhase({ meta, restored, ca, hasEndpoint, savedDir }: KubeadmSource): Phase {
  const start = (saved: SavedMachine) => {
    const { components } = saved.layout;
    const units = Object.entries(components).flatMap(([name, { unit }]) => (name === 'etcd' ? [] : (unit ?? [])));
    const title = `write its other manifests${saved.balancers.map((unit) => `, start ${unit}`).join('')}`;
    return stepOn(saved.name, 'start', title, 'the data is complete', async (ctx, remote) => {
      await putFiles(ctx, remote, saved, 'pods', savedDir);
      for (const unit of units) await startUnit(ctx, remote, unit);
      for (const unit of saved.balancers) await startUnit(ctx, remote, `${unit}.service`, 'reload-or-restart');
    });
  };
  const servers = restored.flatMap(({ machine, saved }) =>
    saved.layout.apiServer ? [{ host: machine.address, port: apiPortOf(saved.layout) }] : [],
  );
  return {
    id: 'start-api-servers',
    title: 'Start the API servers',
    plan: ({ endpoint }) => [
      ...restored.map(({ saved }) => start(saved)),
      {
        id: 'endpoint',
        lane: SERIAL_LANE,
        title: `wait until ${count(servers.length, 'API server')}${hasEndpoint ? ` and ${endpoint.url}` : ''} answer`,
        why: 'clients connect through this endpoint',
        run: async (ctx, { fleet }): Promise<Learned> => {
          const deadlineMs = API_DEADLINE_MS + databaseDeadlineMs(meta.snapshotBytes);
          const awaitReady = ({ host, port }: (typeof servers)[number]) =>
            waitFor(
              ctx,
              { condition: `https://${hostPort(host, port)} is ready`, deadlineMs, intervalMs: 500 },
              async () => {
                const probe = await probeApiServer(ctx, fleet, { host, port }, ca);
                return probe.ready ? true : (probe.detail ?? 'no answer');
              },
            );
          // The servers first: their faults would otherwise look like the load balancer's.
          for (const server of [...servers, ...(hasEndpoint ? [endpoint] : [])]) await awaitReady(server);
          return { apiReadyAtMs: Date.now() };
        },
      },
    ],
  };
}
