// NVIDIA's nvidia-ctk. Its configuration of containerd needs no GPU.
import { join } from 'node:path';
import { buildDir } from '../../../src/artifacts/cache.ts';
import { exists } from '../../../src/core/files/file.ts';
import { VERSION } from '../versions.ts';
import { openWorkspace } from './build.ts';

const TOOLKIT = {
  path: 'github.com/NVIDIA/nvidia-container-toolkit',
  version: 'v1.20.2',
  sum: 'h1:ndvx+2v4c8HmRf8A5aONf1+sE32jNDZ7qnIaBEAN5i8=',
};

/** Returns the path of the program. */
export async function nvidiaCtk(): Promise<string> {
  const name = `nvidia-toolkit-${TOOLKIT.version}`;
  const built = join(buildDir(`${name}-${VERSION}`), 'nvidia-ctk');
  if (await exists(built)) return built;
  const { compile } = await openWorkspace(name, TOOLKIT, { cgo: true });
  // Lazy binding, because only a host with NVIDIA's driver has the functions of NVML.
  return compile('program', `${TOOLKIT.path}/cmd/nvidia-ctk`, ['-ldflags=-s -w -extldflags=-Wl,-z,lazy']);
}
