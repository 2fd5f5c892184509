// What changes etcd's members, keys or the control plane is a command of quorate, behind the lock and the quorum gate.
// So nothing that is printed for a person to run does that directly on a machine.
import { describe, expect, it } from 'vitest';
import { PAGES } from '../../helpers/manual/pages.ts';
import { sourcesBelow } from './sources.ts';

const COMPONENT = '(etcd|kube-apiserver|kube-controller|kube-scheduler)';
const SURGERY: Readonly<Record<string, RegExp>> = {
  etcdctl: /\betcdctl\b[ (]*(member (add|remove|update|promote)|del|put|defrag|compaction|alarm disarm|move-leader)\b/,
  'a kill by name': /\b(pkill|killall)\b|\bkill -(KILL|9|TERM)\b/,
  tar: /(machine exec|onMachines?\().*\btar -/,
  'a restart of a component': new RegExp(`systemctl (restart|stop|kill) ${COMPONENT}|crictl (stop|rm)`),
  'a change of keys, manifests or data': /\b(rm|mv|cp|tee|sed -i)\b[^;|]* \/(etc\/kubernetes|var\/lib\/etcd)\b/,
  'a reboot': /(machine exec|onMachines?\().*systemctl (reboot|poweroff)/,
};

/** An argument list reads like its command line. */
function surgeryIn(text: string): readonly string[] {
  const lines = text
    .replace(/^\s*(\/\/|\/?\*).*$/gm, '')
    .replace(/([,([])\n\s*/g, '$1 ')
    .replace(/', '/g, ' ')
    .replace(/['"]/g, '');
  return Object.entries(SURGERY).flatMap(([what, pattern]) => (pattern.test(lines) ? what : []));
}

/** The code that only reads and advises, whole. Of other code, the lines that name a command for a person. */
const ADVISING =
  /^src\/(diagnosis|doctor|adopt\/[\w-]*findings|cluster\/(advice|findings|health|status|view)|core\/error-codes|dashboard)/;
const FOR_A_PERSON = /machine exec|onMachines?\(|\b(hint|fix)\b|`[^`]*\bthen\b/;

function printedBy({ path, text }: { readonly path: string; readonly text: string }): string {
  if (ADVISING.test(path)) return text;
  const lines = text.split('\n');
  return lines.filter((line, at) => FOR_A_PERSON.test(line) || /\b(hint|fix):$/.test(lines[at - 1] ?? '')).join('\n');
}

const EXCEPTIONS: Readonly<Record<string, readonly string[]>> = {
  // `machine stop` needs the link for longer than a flapping one stays up. The advice first counts the other votes.
  'src/cluster/health/hardware/advice.ts': ['a reboot'],
  'docs/runbooks/link-faulty.md': ['a reboot'],
  // `machine reboot` needs the API. The advice first counts the other votes.
  'src/diagnosis/advice/last-resort.ts': ['a reboot'],
  // During a restore, while the control plane is stopped.
  'src/change/recovery/rewind/newer-pods.ts': ['a reboot'],
  // External etcd of an adopted cluster, whose members quorate never changes.
  'src/change/recovery/fence-kubeadm.ts': ['etcdctl'],
};

describe('printed repairs', () => {
  it.each([
    ["onMachine(peer, ...etcdctl('member', 'update', id))", 'etcdctl'],
    ['`quorate machine exec cp1 -- pkill -x kube-apiserver`', 'a kill by name'],
    ["onMachine(name, 'kill', '-KILL', pid)", 'a kill by name'],
    ["onMachine(\n  name,\n  'tar',\n  '-xC',\n)", 'tar'],
    ["onMachine(name, 'systemctl', 'restart', 'etcd')", 'a restart of a component'],
    ['quorate machine exec cp1 -- rm -r /var/lib/etcd/member', 'a change of keys, manifests or data'],
  ])('are recognised as surgery: %s', (text, what) => {
    expect(surgeryIn(text)).toEqual([what]);
  });

  it('change etcd, keys and the control plane only through quorate', () => {
    // Students of a lab are meant to do it by hand.
    const sources = sourcesBelow('src').filter(({ path }) => !path.startsWith('src/lab/'));
    const texts = [
      ...sources.map((file) => ({ path: file.path, text: printedBy(file) })),
      ...PAGES.filter(({ path }) => path.startsWith('docs/runbooks/')),
    ];
    const found = texts.map(({ path, text }) => [path, surgeryIn(text)] as const);
    expect(Object.fromEntries(found.filter(([, what]) => what.length > 0))).toEqual(EXCEPTIONS);
  });
});
