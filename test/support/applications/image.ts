// The workload of the tests (Kubernetes' own agnhost), loaded onto the workers as an operator loads an image.
import { AGNHOST_VERSION } from '../../../src/artifacts/catalog.ts';
import { artifactPath } from '../artifacts.ts';
import { CLUSTER_FILE, mustRun, WORKERS } from '../cli.ts';

export const AGNHOST = `registry.k8s.io/e2e-test-images/agnhost:${AGNHOST_VERSION}`;

/** Feeds the cached archive to containerd of each worker through `machine exec`, where it is not there yet. */
export const loadAgnhost = (): Promise<void> => loadAgnhostOnto(CLUSTER_FILE, WORKERS);

/** The same for another cluster. */
export async function loadAgnhostOnto(file: string, workers: readonly string[], from?: string): Promise<void> {
  const archive = from ?? (await artifactPath('agnhost'));
  for (const worker of workers) {
    const { stdout } = await mustRun([...imagesOf(file, worker), 'list', '-q', `name==${AGNHOST}`]);
    if (stdout.trim() === '') await importImage(file, worker, archive);
  }
}

export async function importImage(file: string, machine: string, archive: string): Promise<void> {
  await mustRun([...imagesOf(file, machine), 'import', '--local', '-'], { inputFile: archive });
}

export function imagesOf(file: string, machine: string): readonly string[] {
  return ['machine', 'exec', '-f', file, machine, '--', 'ctr', '-n', 'k8s.io', 'images'];
}
