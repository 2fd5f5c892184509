// ShellCheck reads only script files, so TypeScript strings hold no shell.
import { expect, it } from 'vitest';
import { sourcesBelow } from './sources.ts';

const SHELL = [
  /sh',\s*'-[a-z]*c',\s*['"`]/,
  /\brenderScript\(\s*['"`]/,
  /\b(?:\w*SCRIPT|script) =\s*['"`][a-z[]/,
  // "$1" after a comma is a group of a regular expression, as in PromQL.
  /"\$[@a-zA-Z(]|\w "\$\d/,
  /[<>] ?\/dev\/null|; (?:done|fi)\b|\/bin\/sh -c|#!\/bin\//,
];

function hasShell(source: string): boolean {
  const code = source.replace(/^\s*(?:\/\/|\/?\*).*$/gm, '');
  return SHELL.some((pattern) => pattern.test(code));
}

const EXCEPTIONS = [
  // Printed for a person to run.
  'backup-archive/openssl.ts',
  'cli/completion/scripts.ts',
  'cluster/health/current.ts',
  'cluster/health/machines/drop-ins.ts',
  'cluster/health/machines/next-boot.ts',
  'cluster/health/endpoint/owners-endpoint.ts',
  'diagnosis/peers/firewall.ts',
  'diagnosis/peers/resolvers.ts',
  'diagnosis/reports/limits.ts',
  'doctor/machines/network.ts',
  'doctor/machines/ufw.ts',
  'machines/apt/repositories.ts',
  // What students type on the machines of a lab.
  'lab/exercises/restore-etcd.ts',
  'lab/kubeadm/machine.ts',
  'lab/kubeadm/phases.ts',
  'lab/kubeadm/solution.ts',
  // Lines of units and manifests. A change restarts components of running clusters.
  'node/addons/cilium/agent.ts',
  'node/addons/flannel/manual-nodes.ts',
  'node/addons/flannel/flannel.ts',
  'node/network/chained-plugin.ts',
  'node/load-balancers/balancing.ts',
  'node/load-balancers/keepalived.ts',
  'node/network/network.ts',
  'node/load-balancers/node-balancer.ts',
  'node/network/pod-network.ts',
  'node/network/service-retry.ts',
  // Wrappers that start other commands and scripts.
  'core/processes/script.ts',
  'machines/local/local-machine.ts',
  'machines/ssh/remote-command.ts',
  'node/scripts/script.ts',
];

it.each([
  "exec(ctx, [\n  'sh',\n  '-c',\n  'a && b',\n])",
  'renderScript(`. lib/lock.sh`)',
  "const STOP_SCRIPT = 'a; b';",
  'const copy = \'cp "$1" "$2"\';',
])('recognises shell in %j', (source) => {
  expect(hasShell(source)).toBe(true);
});

it('finds no shell in strings: use an argument list, or a script beside the caller', () => {
  const found = sourcesBelow('src').filter(({ text }) => hasShell(text));
  expect(found.map(({ path }) => path.slice('src/'.length))).toEqual([...EXCEPTIONS].sort());
});

/** A shell with `-c`, and a variable or a call in place of the text. */
const HAND_BUILT = /sh',\s*(?:'-[\w-]+',\s*)*'-[a-z]*c',\s*[\w.]/;
const HAND_BUILT_EXCEPTIONS = [
  // Printed for a person to run.
  'cluster/health/machines/drop-ins.ts',
  'diagnosis/peers/trait.ts',
  // Commands of pods.
  'node/addons/cilium/agent.ts',
  'node/addons/flannel/manual-nodes.ts',
  'node/addons/metallb/metallb.ts',
  // shellArgv itself, and the wrappers that enter a local machine.
  'core/processes/script.ts',
  'machines/local/local-machine.ts',
];

it('finds no hand-built `sh -c`: use runScript or scriptArgv', () => {
  expect("exec(ctx, ['sh', '-c', renderScript(wipe), 'wipe'])").toMatch(HAND_BUILT);
  const found = sourcesBelow('src').filter(({ text }) => HAND_BUILT.test(text));
  expect(found.map(({ path }) => path.slice('src/'.length))).toEqual([...HAND_BUILT_EXCEPTIONS].sort());
});

it('finds shellArgv, which renders nothing, only where scriptArgv cannot be imported', () => {
  const found = sourcesBelow('src').filter(({ text }) => /\bshellArgv\b[^;]*\/script\.ts'/.test(text));
  expect(found.map(({ path }) => path).filter((path) => !/^src\/(core|artifacts)\//.test(path))).toEqual([
    'src/node/scripts/script.ts',
  ]);
});
