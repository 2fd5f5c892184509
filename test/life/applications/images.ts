// The hosts reach no registry, so the applications' images arrive through the console.
import { imageReference } from '../../../src/artifacts/catalog.ts';
import { IMPORT } from '../../../src/change/software/images.ts';
import { silentContext } from '../../../src/core/context.ts';
import { AGNHOST } from '../../support/applications/image.ts';
import { artifactPath } from '../../support/artifacts.ts';
import { VERSION } from '../../support/cli.ts';
import { rack } from '../../support/hosts/site.ts';
import { postgresImage } from '../../support/upstream/postgres-images.ts';
import { DEADLINE_MS, until } from '../../support/wait.ts';

export const BUSYBOX: string = imageReference('busybox', VERSION);
const ctx = silentContext();

/** Waits for the host's containerd, which quorate may still install or restart. */
export async function loadImages(name: string): Promise<void> {
  const images = [
    { reference: BUSYBOX, archive: await artifactPath('busybox') },
    { reference: AGNHOST, archive: await artifactPath('agnhost') },
    await postgresImage(),
  ];
  const host = rack.console(name);
  const load = async (): Promise<true> => {
    const { stdout } = await host.exec(ctx, ['ctr', '-n', 'k8s.io', 'images', 'list', '-q']);
    for (const { archive } of images.filter(({ reference }) => !stdout.includes(reference)))
      await host.exec(ctx, IMPORT, { stdin: { file: archive }, timeoutMs: DEADLINE_MS });
    return true;
  };
  await until(`${name} has the images of the applications`, load, { everyMs: 5_000 });
}
