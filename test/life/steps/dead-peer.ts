// The host of the database and of a webhook pod loses power, without a fence watcher.
import { expect } from 'vitest';
import { silentContext } from '../../../src/core/context.ts';
import { messageOf } from '../../../src/core/errors.ts';
import { AGNHOST } from '../../support/applications/image.ts';
import { ADDRESSES, CONTROL_PLANES } from '../../support/cli.ts';
import { rack } from '../../support/hosts/site.ts';
import { apply, kubectl } from '../../support/kubectl.ts';
import { postgresImage } from '../../support/upstream/postgres-images.ts';
import { until } from '../../support/wait.ts';
import { DATABASE, moveDatabaseTo } from '../applications/database.ts';
import { policyFor } from '../applications/objects.ts';
import { WEBHOOK } from '../applications/webhook.ts';
import { print, type Step, secondsSince } from '../step.ts';
import { withoutPower } from './power-cut.ts';

const NAME = 'sessions';
const SLOWLY = { everyMs: 1_000 };
const CALLS = 4;

/** A line of output names a session that has ended, and the time. The kernel would never end `waiting`. */
const SESSIONS = `session() { echo "$2" | psql 'host=${DATABASE} user=postgres keepalives=0' -qAt >/dev/null 2>&1; echo "$1 $EPOCHREALTIME"; }
session busy 'select where false \\watch 0.2' &
session waiting 'select pg_sleep(3600)' &
{ exec 3<> "/dev/tcp/$HEALTHY/8080"; echo open; read -r <&3; echo "healthy $EPOCHREALTIME"; } &
until [ "$(psql 'host=${DATABASE} user=postgres' -Atc "select count(*) from pg_stat_activity where query ~ '^select (where false|pg_sleep)'")" -ge 2 ]; do sleep 1; done
echo ready; sleep 3600`;

const column = async (path: string, ...args: readonly string[]): Promise<readonly string[]> =>
  (await kubectl(['get', ...args, '-o', `jsonpath={${path}}`, '--request-timeout=5s'])).split(' ').filter(Boolean);

/** `healthy`: a pod on another node that stays up, to which the sessions' pod keeps an idle connection. */
async function openSessions(nodeName: string, healthy: string): Promise<void> {
  const { reference: image } = await postgresImage();
  const env = [{ name: 'HEALTHY', value: healthy }];
  const containers = [{ name: NAME, image, imagePullPolicy: 'Never', env, command: ['bash', '-c', SESSIONS] }];
  await apply(policyFor(NAME, 'default', { policyTypes: ['Egress'], egress: [{}] }), {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: NAME, labels: { app: NAME } },
    spec: { nodeName, containers, terminationGracePeriodSeconds: 1 },
  });
  const areOpen = async () => (await kubectl(['logs', NAME])).split('\n').sort().join() === 'open,ready';
  await until('the sessions are open', areOpen, SLOWLY);
}

/** Several at once, so that the API server keeps several connections. */
function createForbiddenPods(server: (typeof CONTROL_PLANES)[number]): Promise<readonly string[]> {
  const flags = ['--dry-run=server', '--labels=webhook-e2e-test=webhook-disallow'];
  const argv = ['run', 'trial', `--image=${AGNHOST}`, ...flags, `--server=https://${ADDRESSES[server]}:6443`];
  return Promise.all(Array.from({ length: CALLS }, () => kubectl(argv).catch(messageOf)));
}

/** The API server's connections to a pod, as conntrack sees them. */
async function connectionsTo(server: string, address: string): Promise<readonly string[]> {
  const script = `conntrack -L -p tcp --state ESTABLISHED --dst-nat --reply-src ${address} | grep -o 'sport=[0-9]* dport=443' |
    while read -r port _; do ss -Htn state established "sport = :\${port#*=} and dport = :443"; done`;
  return (await rack.console(server).exec(silentContext(), ['sh', '-c', script])).stdout.split('\n').filter(Boolean);
}

export const deadPeer: Step = {
  name: 'dead-peer',
  title: 'a host loses power: sessions to its database fail, and no API server calls its webhook pod',
  isOutage: true,
  run: async () => {
    const [host = '', address = ''] = await column(".items[0]['spec.nodeName','status.podIP']", 'pods', '-n', WEBHOOK);
    const survivors = CONTROL_PLANES.filter((name) => name !== host);
    const web = await column('.items[*].spec.nodeName', 'pods', '-l', 'app=web');
    const webNode = web.find((name) => name !== host);
    const onWebNode = ['pods', '-l', 'app=web', `--field-selector=spec.nodeName=${webNode}`];
    const [healthy = ''] = await column('.items[*].status.podIP', ...onWebNode);
    await moveDatabaseTo(host);
    await openSessions(survivors.find((name) => name !== webNode) ?? '', healthy);
    for (const server of survivors) {
      const hasConnections = () => createForbiddenPods(server).then(() => connectionsTo(server, address));
      await until(
        `${server} keeps a connection to the webhook on ${host}`,
        async () => (await hasConnections()).length > 0,
      );
    }

    await withoutPower(host, async (cutMs) => {
      const endpoints = ['endpointslices', '-n', WEBHOOK];
      const isOut = async () =>
        !(await column('.items[*].endpoints[?(@.conditions.ready==true)].nodeName', ...endpoints)).includes(host);
      await until(`the webhook's pod on ${host} has left its Service`, isOut, SLOWLY);
      for (const server of survivors) expect(await connectionsTo(server, address), server).toEqual([]);
      const responses = (await Promise.all(survivors.map(createForbiddenPods))).flat();
      expect(responses).toEqual(responses.map(() => expect.stringContaining('the pod contains unwanted label')));
      print(
        `${secondsSince(cutMs)} after the cut, the webhook has refused ${responses.length} of ${responses.length} pods`,
      );

      const ended = async () => [...(await kubectl(['logs', NAME])).matchAll(/^(\w+) ([\d.]+)$/gm)];
      await until('both sessions have failed', async () => (await ended()).length >= 2, SLOWLY);
      const endings = await ended();
      for (const [, kind, seconds] of endings)
        print(`the ${kind} session failed after ${(Number(seconds) - cutMs / 1000).toFixed(1)} s`);
      expect(endings.map(([, kind]) => kind).sort()).toEqual(['busy', 'waiting']);
    });
    await kubectl(['delete', `pod/${NAME}`, `networkpolicy/${NAME}`]);
  },
};
