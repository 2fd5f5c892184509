// Network namespaces without an uplink, which need no root.
import { execa } from 'execa';

/** Runs a shell script that may use `ip netns`. Its namespaces and processes end with it. */
export function inNamespaces(script: string) {
  const user = process.getuid?.() === 0 ? [] : ['--map-root-user'];
  const shell = ['sh', '-ec', `mount -t tmpfs tmpfs /run\n${script}`];
  return execa('unshare', [...user, '--net', '--pid', '--kill-child', '--mount-proc', ...shell], { reject: false });
}
