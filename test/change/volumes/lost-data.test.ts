// The data of local volumes on a cluster from `quorate init`: a deleted claim, and a lost disk with the guide's Velero.
import { randomBytes } from 'node:crypto';
import { mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import { imageReference } from '../../../src/artifacts/catalog.ts';
import type { KeptList } from '../../../src/cli/operations/kept-volumes.ts';
import { page, section } from '../../helpers/manual/pages.ts';
import { importImage } from '../../support/applications/image.ts';
import { artifactPath } from '../../support/artifacts.ts';
import { VERSION } from '../../support/cli.ts';
import { type Reader, readerIn } from '../../support/guide.ts';
import { buildForSuite } from '../../support/suite-cluster.ts';
import { veleroImages } from '../../support/upstream/velero-images.ts';
import { until } from '../../support/wait.ts';

const NETWORK = '10.183.0.';
const S3 = `${NETWORK}1:17070`;
const guide = page('docs/guides/storage-and-ingress.md');
const FILES = 'cd /data; sha256sum rows; stat -c "%N %a %u" *';
let directory = '';
let reader: Reader;

function print(text: string): string {
  process.stdout.write(`${text}\n`);
  return text;
}
const run = async (script: string) => print(await reader.run(`{ ${print(script)}\n} 2>&1`));
const inPod = (namespace: string, script: string) =>
  run(`kubectl -n ${namespace} exec db-0 -c db -- sh -ec '${script}'`);
const ready = (namespace: string) => run(`kubectl -n ${namespace} rollout status statefulset/db --timeout=10m`);
const awaitKept = (count: number) =>
  until(`${count} volumes are kept`, async () => {
    const { volumes } = JSON.parse(await reader.run('quorate volume list -o json')) as KeptList;
    return volumes.length === count ? volumes : undefined;
  });

/** Starts a StatefulSet, writes to its empty volume, and returns a description of the files. */
async function deploy(namespace: string): Promise<string> {
  await reader.run(`kubectl apply -f - <<END
apiVersion: v1
kind: Namespace
metadata: { name: ${namespace} }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: db, namespace: ${namespace} }
spec:
  selector: { matchLabels: { app: db } }
  template:
    metadata: { labels: { app: db } }
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: db
          image: ${imageReference('busybox', VERSION)}
          command: [sh, -c, sleep 86400]
          volumeMounts: [{ name: data, mountPath: /data }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
END`);
  await ready(namespace);
  expect(await inPod(namespace, 'ls -A /data')).toBe('');
  const write = 'cd /data; head -c 3000000 /dev/urandom > rows; chown 26 rows; chmod 640 rows; ln -s /srv link';
  return inPod(namespace, `${write}; ${FILES}`);
}

async function serveBucket(): Promise<void> {
  const env = { ROOT_ACCESS_KEY: 'velero', ROOT_SECRET_KEY: randomBytes(16).toString('hex') };
  const keys = `[default]\naws_access_key_id=velero\naws_secret_access_key=${env.ROOT_SECRET_KEY}\n`;
  await writeFile(join(directory, 'credentials'), keys, { mode: 0o600 });
  await mkdir(join(directory, 's3/volumes'), { recursive: true });
  const args = ['--port', S3, '--region', 'us-east-1', 'posix', join(directory, 's3')];
  const server = execa(await artifactPath('versitygw'), args, { env, reject: false, stdio: 'ignore' });
  onTestFinished(() => void server.kill('SIGKILL'));
}

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'quorate-volumes-'));
  reader = await readerIn(directory, { 'https://s3.example.com': `http://${S3}` });
  await reader.run(`quorate init --name volumes --subnet ${NETWORK}0/24 --control-planes 1 --workers 2`);
  await reader.edit((document) => document.setIn(['spec', 'services'], { addresses: [] }));
  const remove = await buildForSuite('volumes', join(directory, 'cluster.yaml'));
  return async () => {
    await remove();
    if (process.env.QUORATE_TEST_KEEP === undefined) await rm(directory, { recursive: true, force: true });
  };
});
beforeAll(async () => void (await run('quorate kubeconfig --merge; kubectl cordon worker2')));

it('keeps deleted volumes from new claims, until they expire or are purged', async () => {
  for (const count of [1, 2]) {
    await deploy('notes');
    await run('kubectl -n notes delete statefulset/db pvc/data-db-0');
    await awaitKept(count);
  }
  expect(await run('quorate volume list')).toMatch(/notes\/data-db-0 +worker1 +2\.9 MiB/);
  const [old, recent] = await awaitKept(2);
  const entry = join(`${old?.keptPath}`, '..');
  const onWorker = (script: string) => run(`quorate machine exec worker1 -- sh -ec '${script}'`);
  await onWorker(`mkdir -p /srv; touch /srv/other; mv ${entry} ${entry.replace(/\/\d+_/, '/1700000000_')}`);
  expect(await awaitKept(1)).toEqual([recent]);
  expect(await run('quorate volume purge notes/data-db-0 --yes')).toContain('purged 1 volume');
  await until('the journal names the expired volume', async () => {
    return (await onWorker('journalctl -u quorate-expire-volumes')).includes('it has expired');
  });
  expect(await onWorker(`find ${join(entry, '..')} /srv -mindepth 1`)).toBe('/srv/other');
});

it('brings a deleted volume back with a restore of the whole cluster', async () => {
  const files = await deploy('notes');
  await run('quorate backup save; kubectl -n notes delete statefulset/db pvc/data-db-0');
  await awaitKept(1);
  expect(await run('quorate restore latest --confirm volumes')).toContain('claim notes/data-db-0 has its data back');
  expect(await until('the pod runs', () => inPod('notes', FILES))).toBe(files);
});

it('shows the volume of a replaced machine as missing, though no pod waits for it', async () => {
  await run('kubectl -n notes delete statefulset db --cascade=foreground; kubectl uncordon worker2');
  await run('quorate machine replace worker1 --yes --confirm notes/data-db-0');
  const status = await run('quorate status');
  expect(status).toContain('the volume of claim notes/data-db-0 (1Gi on worker1) is missing');
  expect(status).not.toContain('no warnings');
});

it("returns the files of a lost disk on another worker, by the guide's recipe for Velero", async () => {
  const { bin, archives } = await veleroImages();
  await symlink(join(bin, 'velero'), join(directory, 'bin/velero'));
  await run('kubectl delete namespace notes --ignore-not-found --wait=false; kubectl cordon worker2');
  const files = await deploy('shop');
  await run('kubectl uncordon worker2');
  await serveBucket();
  for (const archive of archives)
    await Promise.all(
      ['worker1', 'worker2'].map((name) => importImage(join(directory, 'cluster.yaml'), name, archive)),
    );
  expect(print(await reader.follow(section(guide, 'Back up volumes with Velero')))).toMatch(/^db-0 +data +Completed/m);
  await run('BACKUP=$(kubectl -n velero get backups -o jsonpath={.items[0].metadata.name})');
  await until("the recipe's claim is the only one", async () => !(await run('kubectl get pv')).includes('notes/'));
  await run('quorate machine kill worker1 --yes');
  expect(print(await reader.follow(section(guide, 'Restore a lost disk')))).toContain('status: Completed');
  await ready('shop');
  expect(await run('kubectl -n shop get pod db-0 -o jsonpath={.spec.nodeName}')).toBe('worker2');
  expect(await inPod('shop', FILES)).toBe(files);
});
