// Cilium's agent compiles BPF programs on its node, which takes an emulated CPU longer than the agent waits. So the
// VM's clang sends its arguments and the node's headers to the same image's clang on a native node.
import { once } from 'node:events';
import { appendFile, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { execa } from 'execa';
import { logPath } from '../../../support/logged.ts';
import { until } from '../../../support/wait.ts';
import { IMAGE_STORE } from './preload.ts';
import { VM_DEADLINE } from './vm.ts';

const PORT = 12_301;

/** A request and a response are each one line: a tar archive in base64. */
const client = (address: string) => `#!/usr/bin/bash
set -e -o pipefail
job=$(mktemp -d)
trap 'rm -rf "$job"' EXIT
printf '%s\\0' "$@" > "$job/arguments"
exec 3<> /dev/tcp/${address}/${PORT}
cd /var/run/cilium
{ find state -name '*.h' | tar -c -T - -C "$job" arguments | base64 -w0; echo; } >&3
base64 -d <&3 | tar -xm -C "$job"
cat "$job/stdout"
cat "$job/stderr" >&2
exit "$(cat "$job/status")"
`;

const COMPILE = `set -e -o pipefail
job=$(mktemp -d)
trap 'rm -rf "$job"' EXIT
cd "$job"
base64 -d | tar -xm
mapfile -d '' arguments < arguments
status=0
/usr/local/bin/clang "\${arguments[@]//\\/var\\/run\\/cilium/$job}" > stdout 2> stderr || status=$?
echo $status > status
echo "exit $status: \${arguments[*]}" >&2
tar -c stdout stderr status | base64 -w0
`;

const IN_AGENT = 'exec nsenter --target "$(pgrep -ox cilium-agent)" --mount /usr/bin/bash -c "$1"';

/** Replaces clang in the unpacked image on a disk. `address`: this host's, in the VM's network. */
export async function addRemoteClang(root: string, address: string): Promise<void> {
  const found = await execa('find', [join(root, IMAGE_STORE), '-path', '*/fs/usr/local/bin/clang']);
  // The file is a hard link into this host's cache.
  await rm(found.stdout);
  await writeFile(found.stdout, client(address), { mode: 0o755 });
}

type OnNativeNode = (argv: readonly string[], stdin: string) => Promise<{ stdout: string; stderr: string }>;

/** Serves until the result is called. */
export function serveClang(address: string, onNativeNode: OnNativeNode): () => void {
  const server = createServer(async (socket) => {
    // The agent cancels compilations.
    socket.on('error', () => {});
    const [request] = await once(createInterface(socket), 'line').catch(() => []);
    if (request === undefined) return;
    const compile = () => onNativeNode(['sh', '-c', IN_AGENT, 'sh', COMPILE], request);
    const { stdout, stderr } = await until('the agent runs on the native node', compile, VM_DEADLINE);
    await appendFile(logPath('vm-clang'), `${new Date().toISOString()} ${stderr}`);
    socket.end(stdout);
  }).listen(PORT, address);
  return () => void server.close();
}
