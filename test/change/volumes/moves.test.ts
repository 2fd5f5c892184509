// Local volumes move between two hosts over SSH, while PostgreSQL takes writes. The last test removes a worker.
import { mkdtempSync } from 'node:fs';
import { readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { KEPT_DIR_NAME, LOCAL_VOLUMES_DIR } from '../../../src/node/paths.ts';
import { TRANSFER_PORT } from '../../../src/spec/network/ports.ts';
import { podsOf } from '../../life/applications/objects.ts';
import { DatabaseClient, postgresContainer } from '../../life/applications/postgres.ts';
import { print } from '../../life/step.ts';
import { FINGERPRINT, ODD_ATTRIBUTES, ODD_FILES } from '../../support/applications/odd-files.ts';
import { quorate } from '../../support/cli.ts';
import {
  apply,
  attempt,
  CLAIM,
  CLUSTER,
  configure,
  drain,
  expectNoLeftovers,
  expectOn,
  FILE,
  field,
  holders,
  hosts,
  kubectl,
  meanwhile,
  mounting,
  must,
  pathOf,
  rack,
  seenFromHere,
  sh,
  switchOn,
  volumeOf,
  WORKERS,
  workers,
} from '../../support/hosts/volume-hosts.ts';
import { postgresImage } from '../../support/upstream/postgres-images.ts';
import { DEADLINE_MS, until } from '../../support/wait.ts';

const PORT = 30_432;
/** Of pgbench: 15 MB each. */
const SCALE = 140;
const SMALL_FILES = 200_000;
const SERVER = ['-h', rack.machine('cp1').address, '-p', String(PORT), '-U', 'postgres'];
const STORAGE = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '5Gi' } } };
let client: DatabaseClient;
let claimUid: string;

beforeAll(async () => {
  configure();
  await must('up', '--yes');
  const { reference, archive } = await postgresImage();
  const stdin = await readFile(archive);
  for (const name of WORKERS) {
    await hosts.exec(name, ['ctr', '-n', 'k8s.io', 'images', 'import', '-'], { stdin, timeoutMs: DEADLINE_MS });
    await hosts.inside(name, 'sync');
  }
  const claim = { metadata: { name: 'data' }, spec: { ...STORAGE, accessModes: ['ReadWriteOncePod'] } };
  const spec = { ...podsOf('db', postgresContainer(reference)), volumeClaimTemplates: [claim] };
  const service = { type: 'NodePort', selector: { app: 'db' }, ports: [{ port: 5432, nodePort: PORT }] };
  await apply(
    { apiVersion: 'apps/v1', kind: 'StatefulSet', metadata: { name: 'db' }, spec },
    { apiVersion: 'v1', kind: 'Service', metadata: { name: 'db' }, spec: service },
  );
  client = new DatabaseClient(rack.machine('cp1').address, PORT);
  await client.untilWritten();
  claimUid = await field(`pvc/${CLAIM}`, '.metadata.uid');
});

afterEach(async () => {
  await client.expectNothingLost();
  expect(await field(`pvc/${CLAIM}`, '.metadata.uid')).toBe(claimUid);
  for (const host of WORKERS) expect(await sh(host, `ss -Hltn 'sport = :${TRANSFER_PORT}'`)).toBe('');
});

afterAll(() => client?.stop());

it('refuses before any change if no node can take a volume, or a policy forbids its PersistentVolume', async () => {
  const [source, target] = await workers();
  await kubectl(['taint', 'node', target, 'gpu=yes:NoSchedule']);
  configure(source);
  const removal = await attempt('up', '--yes');
  configure();
  print(removal.stderr.split('\n').slice(-6).join('\n'));
  expect([removal.exitCode, removal.stderr]).toEqual([3, expect.stringContaining(`${target} has the taint gpu`)]);
  await kubectl(['taint', 'node', target, 'gpu-']);
  const metadata = { name: 'no-volumes' };
  const apiVersion = 'admissionregistration.k8s.io/v1';
  const rule = { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['persistentvolumes'] };
  const policy = {
    matchConstraints: { resourceRules: [rule] },
    validations: [{ expression: 'false', message: 'no new volumes' }],
  };
  await apply(
    { apiVersion, kind: 'ValidatingAdmissionPolicy', metadata, spec: policy },
    {
      apiVersion,
      kind: 'ValidatingAdmissionPolicyBinding',
      metadata,
      spec: { policyName: metadata.name, validationActions: ['Deny'] },
    },
  );
  const manifest = await kubectl(['get', 'pv', await volumeOf(CLAIM), '-o', 'json']);
  const dryRun = () => kubectl(['create', '--dry-run=server', '-f', '-'], manifest).catch(String);
  await until('the policy is in force', async () => (await dryRun()).includes('no new volumes'));
  const refused = await attempt(...drain(source));
  await kubectl(['delete', 'validatingadmissionpolicybinding', metadata.name]);
  await until('the policy has gone', async () => !(await dryRun()).includes('no new volumes'));
  expect(refused.stderr).toContain('no new volumes');
  expect(await field(`node/${source}`, '.spec.unschedulable')).toBe('');
  await expectOn(source);
});

it('moves a database with its pod, and a restore of an older backup leaves it there', async () => {
  const [source, target] = await workers();
  await must('backup', 'save');
  const { stdout, stderr } = await must(...drain(source));
  print(`${stderr}\n${stdout}`);
  await expectOn(target);
  const { volumes } = JSON.parse((await must('volume', 'list', '-o', 'json')).stdout);
  expect(volumes).toContainEqual(
    expect.objectContaining({ claim: `default/${CLAIM}`, machine: source, movedTo: target }),
  );
  await client.expectNothingLost();
  await must('restore', 'latest', '--yes', '--confirm', CLUSTER);
  await client.untilWritten();
  await expectOn(target);
});

it('finishes after a kill in each phase, also from another workstation', async () => {
  const [source, target] = await workers();
  const places = [
    '"tree"',
    'has caught up',
    'is drained',
    '"hide"',
    '"last"',
    '"unchanged"',
    '"place"',
    'switched claim',
    '"keep"',
  ];
  for (const text of places) {
    await meanwhile(source, text, async (run) => run.kill('SIGKILL'));
    const found = await holders();
    print(`killed after ${text}: the volume's path is on ${found.join() || 'no host'}`);
    expect(found.length).toBeLessThan(2);
    if (text !== '"place"') continue;
    // No event lies between the deletion of the PersistentVolume and its creation.
    const volume = `pv/${await volumeOf(CLAIM)}`;
    await kubectl(['delete', volume, '--wait=false', '--ignore-not-found']);
    await kubectl(['patch', volume, '--type=merge', '-p', '{"metadata":{"finalizers":null}}']).catch(String);
    await kubectl(['wait', `pvc/${CLAIM}`, '--for=jsonpath={.status.phase}=Lost', '--timeout=10m']);
  }
  const home = mkdtempSync(join(tmpdir(), 'colleague-'));
  const env = { QUORATE_STATE_DIR: join(home, 'state'), QUORATE_RUNTIME_DIR: join(home, 'run') };
  const finish = async () => {
    const result = await quorate(['-f', FILE, ...drain(source)], { env });
    return result.stderr.includes('LOCKED') ? undefined : result;
  };
  const { exitCode, stderr } = await until("the killed run's lock has expired", finish, { everyMs: 10_000 });
  await rm(home, { recursive: true });
  expect(exitCode, stderr).toBe(0);
  await expectOn(target);
});

it('runs the database again after a move is killed during its last copy, and an older backup is restored', async () => {
  const [source] = await workers();
  await must('backup', 'save');
  await meanwhile(source, '"last"', async (run) => run.kill('SIGKILL'));
  expect(await holders()).toEqual([]);
  expect((await must('volume', 'list')).stdout).toContain(`${source} has the data that its move has set aside`);
  const { stdout, stderr } = await must('restore', 'latest', '--yes', '--confirm', CLUSTER);
  expect(stdout + stderr).not.toMatch(/is lost|is missing/);
  await client.untilWritten();
  await expectOn(source);
  await expectNoLeftovers();
});

it('moves the database back and away again after a move is killed, and kubectl uncordons its source', async () => {
  const [source, target] = await workers();
  await meanwhile(source, 'switched claim', async (run) => run.kill('SIGKILL'));
  await client.untilWritten();
  await kubectl(['uncordon', source]);
  await must(...drain(target));
  await expectOn(source);
  await workers();
  await must(...drain(source));
  await expectOn(target);
  await expectNoLeftovers();
});

it('brings a deleted claim back on the node that it has moved to since the backup', async () => {
  const [source, target] = await workers();
  // On the other worker, so that the database stays where it is.
  await kubectl(['cordon', source]);
  await apply(
    { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name: 'books' }, spec: STORAGE },
    mounting('books', ['books']),
  );
  await kubectl(['wait', 'deployment/books', '--for=condition=Available', '--timeout=10m']);
  await workers();
  await must('backup', 'save');
  await must(...drain(target));
  await workers();
  const [volume, path] = [`pv/${await volumeOf('books')}`, await pathOf('books')];
  const remove = async () => {
    await kubectl(['delete', 'deployment/books', 'pvc/books']);
    await kubectl(['wait', volume, '--for=delete', '--timeout=10m']);
  };
  await sh(source, `echo newest > ${path}/rows`);
  await remove();
  const restore = ['backup', 'restore', 'latest', '-n', 'default', 'deployment/books', '--yes'];
  await rack.cutPower(source);
  const refused = await attempt(...restore);
  expect(refused.stderr).toContain(`may be on ${source}, which did not respond`);
  await switchOn(source);
  await must(...restore);
  expect(await sh(source, `cat ${path}/rows`)).toBe('newest');
  expect(await kubectl(['get', 'pods', '-l', 'app=books', '-o', 'jsonpath={.items[*].spec.nodeName}'])).toBe(source);
  await remove();
  await client.untilWritten();
});

it('lets the database run on the source again when the target fills up during the last copy', async () => {
  const [source, target] = await workers();
  await sh(target, `mkdir -p ${LOCAL_VOLUMES_DIR} && mount -t tmpfs -o size=300M,mode=700 small ${LOCAL_VOLUMES_DIR}`);
  try {
    const fill = async () => {
      await sh(target, `cat /dev/zero > ${LOCAL_VOLUMES_DIR}/filling || true`);
    };
    const grow = `for dir in ${await pathOf(CLAIM)} ${LOCAL_VOLUMES_DIR}/${KEPT_DIR_NAME}/leaving_*/pvc-*; do
      [ ! -d "$dir" ] || head -c 8M /dev/urandom > "$dir/late"; done`;
    const { exitCode, output } = await meanwhile(source, 'is drained', () => fill().then(() => sh(source, grow)));
    expect([exitCode === 0, output]).toEqual([false, expect.stringContaining(`the disk of ${target} is full`)]);
    await client.untilWritten();
    await expectOn(source);
    await fill();
    const { stderr } = await attempt(...drain(source));
    print(stderr);
    expect(stderr).toContain(`${target} has room for 0 B`);
  } finally {
    await sh(target, `umount ${LOCAL_VOLUMES_DIR}`);
  }
});

it('finishes after a power cut of the source during the last copy, and no pipeline removes it meanwhile', async () => {
  const [source, target] = await workers();
  await meanwhile(source, '"last"', async (run) => {
    run.kill('SIGKILL');
    await rack.cutPower(source);
  });
  await kubectl(['wait', `node/${source}`, '--for=condition=Ready=Unknown', '--timeout=10m']);
  configure(source);
  const { exitCode, stderr } = await attempt('up', '--yes');
  configure();
  expect([exitCode, stderr]).toEqual([3, expect.stringContaining('cannot finish its move')]);
  expect(stderr).toContain(`--confirm default/${CLAIM}`);
  await switchOn(source);
  expect(await holders()).toEqual([]);
  await must(...drain(source));
  await expectOn(target);
});

it('finishes after a power cut of the target during the last copy, and right after it', async () => {
  const [source, target] = await workers();
  const { exitCode } = await meanwhile(source, '"last"', () => rack.cutPower(target));
  expect(exitCode).not.toBe(0);
  await client.untilWritten();
  expect(await field('pod/db-0', '.spec.nodeName')).toBe(source);
  await switchOn(target);
  await meanwhile(source, '"place"', async (run) => {
    run.kill('SIGKILL');
    await rack.cutPower(target);
  });
  await switchOn(target);
  await must(...drain(source));
  await expectOn(target);
});

it('moves 200,000 small files and odd ones, the volumes of pods that share one, and a claim without a pod', async () => {
  const [source, target] = await workers();
  const claims = ['many', 'odd', 'idle'];
  await kubectl(['cordon', target]);
  const tolerations = [{ key: 'node.kubernetes.io/unschedulable', operator: 'Exists' }];
  await apply(
    ...claims.map((name) => {
      const annotations = name === 'odd' ? { volumeType: 'hostPath' } : {};
      return { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name, annotations }, spec: STORAGE };
    }),
    mounting('both', ['many', 'odd']),
    mounting('idle', ['idle']),
  );
  await kubectl(['wait', 'deployments', '--all', '--for=condition=Available', '--timeout=10m']);
  await apply(mounting('sharer', ['odd'], { tolerations }));
  await kubectl(['scale', 'deployment/idle', '--replicas=0']);
  await kubectl(['uncordon', target]);
  const inVolume = async (host: string, claim: string, script: string) =>
    (await execa('bash', ['-ec', script], { cwd: await seenFromHere(host, await pathOf(claim)) })).stdout;
  const fill = `for d in $(seq 200); do mkdir $d; for f in $(seq ${SMALL_FILES / 200}); do echo $d $f > $d/$f; done; done`;
  await inVolume(source, 'many', fill);
  await inVolume(source, 'odd', `${ODD_FILES}\n${ODD_ATTRIBUTES}`);
  await inVolume(source, 'idle', 'echo kept > file');
  const prints = (host: string) => Promise.all(claims.map((claim) => inVolume(host, claim, FINGERPRINT)));
  const before = await prints(source);
  const { stdout, stderr } = await must(...drain(source));
  print(`${stderr}\n${stdout}`);
  expect(await prints(target)).toEqual(before);
  expect(Number(await inVolume(target, 'odd', 'stat -c %b sparse'))).toBeLessThan(1000);
  const placed = await kubectl(['get', 'pods', '-o', 'jsonpath={.items[*].spec.nodeName}']);
  expect(placed).toBe([target, target, target].join(' '));
  await kubectl(['delete', 'deployments', '--all']);
  await kubectl(['delete', 'pvc', ...claims]);
  const isTornDown = async () => (await kubectl(['get', 'pv', '-o', 'name'])).trim().split('\n').length === 1;
  await until('the provisioner has deleted the moved volumes', isTornDown, { everyMs: 1_000 });
  expect((await must('volume', 'list', '--machine', target)).stdout).toMatch(/default\/many +w/);
});

it('removes the worker of a 2 GB database that takes writes all over its tables', async () => {
  const [source, target] = await workers();
  await execa('pgbench', [...SERVER, '--initialize', '--init-steps=dtGvp', `--scale=${SCALE}`, 'postgres']);
  const size = Number(
    (await execa('psql', [...SERVER, '-Atc', "select pg_database_size('postgres')", '-c', 'checkpoint'])).stdout.split(
      '\n',
    )[0],
  );
  expect(size).toBeGreaterThan(2e9);
  const ending = new AbortController();
  const load = (async () => {
    const args = [...SERVER, '--no-vacuum', '--rate=20', '--time=3600', 'postgres'];
    while (!ending.signal.aborted) {
      await execa('pgbench', args, { reject: false, cancelSignal: ending.signal });
      await client.untilWritten();
    }
  })();
  try {
    const path = await pathOf(CLAIM);
    print(`the database has ${size} bytes, and its volume ${await sh(source, `du -sh ${path} | cut -f 1`)}`);
    await client.expectNothingLost();
    await kubectl(['scale', 'statefulset/db', '--replicas=0']);
    await kubectl(['wait', 'pod/db-0', '--for=delete', '--timeout=10m']);
    const { address } = rack.machine(target);
    await Promise.all([
      sh(
        target,
        `mkdir /opt/plain; socat -u -b 131072 TCP4-LISTEN:10291,bind=${address} - | tar -xC /opt/plain; sync -f /opt/plain`,
      ),
      sh(source, `tar -cC ${path} . | socat -u -b 131072 - TCP4:${address}:10291,retry=50,interval=0.1`),
    ]);
    await kubectl(['scale', 'statefulset/db', '--replicas=1']);
    print('a plain stop, copy and start, with tar, neither encrypted nor verified:');
    await client.expectNothingLost();
    await sh(target, 'rm -r /opt/plain');

    configure(source);
    const { phases } = JSON.parse((await attempt('plan', '-o', 'json')).stdout);
    const planned = phases.flatMap(({ steps }: { steps: { volumes?: object[] }[] }) =>
      steps.flatMap(({ volumes = [] }) => volumes),
    );
    const moved = planned.find(({ data }: { data: string }) => data === 'moved');
    expect([moved.claim, moved.target, moved.bytes > 2e9]).toEqual([`default/${CLAIM}`, target, true]);
    const { stdout, stderr } = await must('up', '--yes');
    print(`${stderr}\n${stdout}\nthe move:`);
    await client.expectNothingLost();
  } finally {
    ending.abort();
    await load;
  }
  await expectOn(target);
  expect(await kubectl(['get', 'nodes', '-o', 'name'])).not.toContain(source);
  expect(await sh(source, `ls ${LOCAL_VOLUMES_DIR}/${KEPT_DIR_NAME}/*/*_${CLAIM}/db`)).toContain('PG_VERSION');
  await kubectl([
    'exec',
    'db-0',
    '--',
    'pg_amcheck',
    '-h',
    '127.0.0.1',
    '--install-missing',
    '--heapallindexed',
    'postgres',
  ]);
  const sums = ['abalance) from pgbench_accounts', 'delta) from pgbench_history'].flatMap((one) => [
    '-c',
    `select sum(${one}`,
  ]);
  const [balances, deltas] = (await execa('psql', [...SERVER, '-At', ...sums])).stdout.split('\n');
  expect(balances).toBe(deltas);
  print('pg_amcheck passes, and the balances match their history');
});
