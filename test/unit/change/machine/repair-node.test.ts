// The scripts of a node's repair, with real mounts.
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { CARRY_IMAGES, prepareRepair, REPAIR_NODE } from '../../../../src/change/machine/repair-node.ts';
import type { Toolbox } from '../../../../src/change/toolbox.ts';
import { BINARIES_STAMP } from '../../../../src/node/facts.ts';
import { ChrootMachine, canChroot } from '../../../helpers/chroot-machine.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { factsText } from '../../../helpers/facts-text.ts';
import { healthyCluster } from '../../../helpers/observed.ts';
import { recordingTools } from '../../../helpers/recording-tools.ts';
import { makeSpec } from '../../../helpers/spec.ts';

const KUBELET = '/var/lib/kubelet';
const POD = `${KUBELET}/pods/11111111-2222-3333-4444-555555555555`;
const DATABASE = '/var/lib/containerd/io.containerd.metadata.v1.bolt/meta.db';
const STATE = [
  `${POD}/etc-hosts`,
  DATABASE,
  `${KUBELET}/cpu_manager_state`,
  `${KUBELET}/device-plugins/kubelet_internal_checkpoint`,
  '/var/lib/cni/results/flannel',
];
const KEPT = [
  '/data/orders.db',
  '/var/lib/etcd/member/snap/db',
  ...['pki/kubelet.key', 'config.yaml', 'instance-config.yaml', 'plugins/csi/data'].map((name) => `${KUBELET}/${name}`),
];

describe.skipIf(!canChroot())('a repair (needs user namespaces)', () => {
  let host: ChrootMachine;
  beforeEach(() => {
    host = new ChrootMachine();
    host.fake('systemctl', 'case $2 in is-*) exit 1 ;; esac');
    for (const path of [...STATE, ...KEPT, BINARIES_STAMP]) host.put(path);
  });
  afterEach(() => host.remove());
  const discard = () => host.run([...REPAIR_NODE, 'discard', KUBELET]);

  it('discards only state, and can run again', () => {
    for (const _run of [1, 2]) expect(discard()).toEqual({ exitCode: 0, stdout: '', stderr: '' });
    expect(host.existing([...STATE, ...KEPT])).toEqual(KEPT);
  });

  it.each([`${POD}/volumes/db`, `${KUBELET}/pods`, '/var/lib/containerd/io.containerd.x/fs'])(
    'keeps a volume that is mounted at %s',
    (path) => {
      host.boot = `mkdir -p ${path}; mount --bind /data ${path}`;
      expect(discard().exitCode).toBe(0);
      expect(host.existing([`${KUBELET}/cpu_manager_state`, ...KEPT])).toEqual(KEPT);
    },
  );

  it.each(['is-active', 'is-enabled'])('deletes nothing while the kubelet %s', (state) => {
    host.fake('systemctl', `[ "$2" = ${state} ]`);
    expect(discard()).toMatchObject({ exitCode: 1, stderr: expect.stringContaining('the kubelet or a pod runs') });
    expect(host.existing(STATE)).toEqual(STATE);
  });

  it("moves containerd's data aside if Docker may use it", () => {
    host.put('/var/lib/docker/engine-id');
    const moved = `${/\S+before-reset-\w+/.exec(discard().stdout)}/io.containerd.metadata.v1.bolt/meta.db`;
    expect(host.existing([DATABASE, moved])).toEqual([moved]);
  });

  it('disables a stray CNI configuration', () => {
    for (const name of ['05-old.conf', '10-flannel.conflist', 'flannel/own.conf']) host.put(`/etc/cni/net.d/${name}`);
    host.run([...REPAIR_NODE, 'reset_cni']);
    expect(host.run(['ls', '/etc/cni/net.d']).stdout).toBe('05-old.conf.disabled\nflannel\n');
  });

  it('carries imported images, and names those that it cannot', () => {
    const images = ['REF', 'own:1', 'pulled:1', 'pulled@sha256:1', 'sha256:2', 'imported:1', 'damaged:1'];
    host.put('/list', images.map((image) => `${image} type sha256:1 -\n`).join(''));
    host.fake(
      'ctr',
      `case $4 in
        ls) cat /list ;;
        export) echo "$6" > "$5"; [ "$6" != damaged:1 ] ;;
        import) cat "$5" >> /loaded ;;
      esac`,
    );
    const { stdout } = host.run([...CARRY_IMAGES, 'save', 'own:1']);
    expect(stdout).toBe('cannot save the image damaged:1, so import it again\n');
    expect(discard().stdout).toContain('before-reset-');
    host.run([...CARRY_IMAGES, 'restore']);
    expect(host.get('/loaded')).toBe('imported:1\n');
  });
});

it('a repair installs only the binaries whose checksum has changed', async () => {
  const spec = makeSpec();
  const facts = (await healthyCluster(spec)).machines.cp1?.facts ?? expect.fail();
  const sums = Object.entries(facts.binaries).map(
    ([path, { sha256 }]) => `${path.endsWith('/runc') ? 'bad' : sha256}  ${path}`,
  );
  const outputs: Record<string, string> = { facts: factsText(facts), sha256sum: sums.join('\n') };
  const { tools } = recordingTools(spec, (argv) => outputs[argv[argv[0] === 'sh' ? 3 : 0] ?? ''] ?? '');
  const fetched: string[] = [];
  const artifacts: Toolbox['artifacts'] = async (_ctx, wanted) => {
    fetched.push(...wanted.flatMap(({ kind, name }) => (kind === 'binary' ? name : [])));
    return [];
  };
  await prepareRepair(recordingContext(), { ...tools, artifacts }, spec.machines[0] ?? expect.fail());
  expect(fetched).toEqual(['runc']);
});
