// The workload of the tests (Kubernetes' own agnhost), loaded onto the workers as an operator loads an image.
import { AGNHOST_VERSION } from '../../src/artifacts/catalog.ts';
import { artifactPath } from './artifacts.ts';
import { CLUSTER_FILE, mustRun, WORKERS } from './cli.ts';

export const AGNHOST = `registry.k8s.io/e2e-test-images/agnhost:${AGNHOST_VERSION}`;

/** Feeds the cached archive to containerd of each worker through `machine exec`, where it is not there yet. */
export const loadAgnhost = (): Promise<void> => loadAgnhostOnto(CLUSTER_FILE, WORKERS);

/** The same for another cluster. */
export async function loadAgnhostOnto(file: string, workers: readonly string[], from?: string): Promise<void> {
  const archive = from ?? (await artifactPath('agnhost'));
  for (const worker of workers) {
    const images = ['machine', 'exec', '-f', file, worker, '--', 'ctr', '-n', 'k8s.io', 'images'];
    const { stdout } = await mustRun([...images, 'list', '-q', `name==${AGNHOST}`]);
    if (stdout.trim() === '') await mustRun([...images, 'import', '--local', '-'], { inputFile: archive });
  }
}
