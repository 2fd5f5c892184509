// The images of the conformance tests, packed from the Kubernetes module and Debian's packages.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { imageReference, requiredArtifacts } from '../../../src/artifacts/catalog.ts';
import { listArtifacts } from '../../../src/artifacts/list.ts';
import { textEntry } from '../../../src/artifacts/oci.ts';
import { imagesOf, importImage } from '../../support/applications/image.ts';
import { CLUSTER_FILE, mustRun, WORKERS } from '../../support/cli.ts';
import type { Workspace } from '../../support/upstream/build.ts';
import { agnhostStandIn, copyOf, packImage, type StandIn } from '../../support/upstream/image.ts';

const NGINX = `daemon off;
user nobody nobody;
pid /tmp/nginx.pid;
error_log stderr;
events {}
http { access_log /dev/stdout; server { listen 80; root /usr/share/nginx/html; } }
`;

/** By the last part of the image's name. */
async function standIns({ sources, compile }: Workspace): Promise<Record<string, Omit<StandIn, 'reference'>>> {
  const from = (path: string, to: string) => copyOf(join(sources, 'test/images', path), to, 0o644);
  const agnhost = await agnhostStandIn();
  const tls = ['localhost.crt', 'localhost.key'].map((name) => from(`agnhost/porter/${name}`, name));
  const animal = async (name: string) => ({
    ...{ entrypoint: ['/agnhost'], cmd: ['test-webserver'], packages: [] },
    files: [
      ...(agnhost.files ?? []).filter(({ path }) => path === 'agnhost'),
      await from(`${name}/html/data.json`, 'data.json'),
      await from(`${name}/html/${name}.jpg`, `${name}.jpg`),
    ],
  });
  return {
    agnhost: { ...agnhost, files: [...(agnhost.files ?? []), ...(await Promise.all(tls))] },
    busybox: { entrypoint: [], cmd: ['sh'], packages: [] },
    nonewprivs: {
      entrypoint: ['/nnp'],
      files: [await copyOf(await compile('program', 'k8s.io/kubernetes/test/images/nonewprivs'), 'nnp', 0o6755)],
    },
    nonroot: { entrypoint: [], cmd: ['sh'], packages: [], user: '1234' },
    'glibc-dns-testing': { entrypoint: [], cmd: ['bash'], packages: ['bind9-dnsutils', 'libc-bin'] },
    kitten: await animal('kitten'),
    nautilus: await animal('nautilus'),
    nginx: {
      ...{ entrypoint: [], cmd: ['nginx'], packages: ['nginx'] },
      files: [
        textEntry('etc/nginx/nginx.conf', NGINX),
        textEntry('usr/share/nginx/html/index.html', 'nginx\n'),
        { type: 'directory', path: 'var/lib/nginx', mode: 0o755 },
      ],
    },
    'sample-apiserver': {
      entrypoint: ['/sample-apiserver'],
      files: [await copyOf(await compile('program', 'k8s.io/sample-apiserver'), 'sample-apiserver')],
    },
  };
}

/** Loads what the workers lack, under the names that `program` asks for. */
export async function loadStandIns(workspace: Workspace, program: string, version: string): Promise<void> {
  const wanted = (await execa(program, ['--list-images'])).stdout.split('\n');
  const named = (name: string) =>
    wanted.filter((image) => image.startsWith('registry.k8s.io/') && image.includes(`/${name}:`));
  const lists = await Promise.all(WORKERS.map((one) => mustRun([...imagesOf(CLUSTER_FILE, one), 'list', '-q'])));
  const isLoaded = (image: string) => lists.every(({ stdout }) => stdout.split('\n').includes(image));
  const load = async (archive: string, reference: string, names: readonly string[]) => {
    const others = names.filter((name) => name !== reference);
    for (const worker of WORKERS) {
      await importImage(CLUSTER_FILE, worker, archive);
      if (others.length > 0) await mustRun([...imagesOf(CLUSTER_FILE, worker), 'tag', '--force', reference, ...others]);
    }
  };
  const directory = await mkdtemp(join(tmpdir(), 'quorate-images-'));
  try {
    for (const [name, standIn] of Object.entries(await standIns(workspace))) {
      const [reference] = named(name);
      if (reference === undefined) throw new Error(`the tests of ${version} have no image ${name}`);
      if (named(name).every(isLoaded)) continue;
      await load(await packImage({ ...standIn, reference }, join(directory, name)), reference, named(name));
    }
    const etcd = requiredArtifacts({ kubernetesVersion: version }).filter(
      ({ kind, name }) => kind === 'image' && name === 'etcd',
    );
    await load((await listArtifacts(etcd))[0]?.path ?? '', imageReference('etcd', version), named('etcd'));
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}
