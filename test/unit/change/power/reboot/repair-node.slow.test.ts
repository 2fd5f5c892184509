// The scripts of a node's repair, with real mounts.
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Toolbox } from '../../../../../src/change/plan/toolbox.ts';
import { CARRY_IMAGES } from '../../../../../src/change/power/reboot/carry-images.ts';
import { prepareRepair, REPAIR_NODE, reportSetAside } from '../../../../../src/change/power/reboot/repair-node.ts';
import type { Machine } from '../../../../../src/machines/machine.ts';
import { recordingContext } from '../../../../helpers/context.ts';
import { ChrootMachine, canChroot } from '../../../../helpers/machines/chroot-machine.ts';
import { factsText } from '../../../../helpers/machines/facts-text.ts';
import { healthyCluster } from '../../../../helpers/observed.ts';
import { recordingTools } from '../../../../helpers/recording-tools.ts';
import { makeSpec } from '../../../../helpers/spec/spec.ts';

const KUBELET = '/var/lib/kubelet';
const POD = `${KUBELET}/pods/11111111-2222-3333-4444-555555555555`;
const ROOT = '/var/lib/containerd';
const DATABASE = `${ROOT}/io.containerd.metadata.v1.bolt/meta.db`;
const PROOF = `${ROOT}/quorate-store-disposable`;
const CONFIG = `${POD}/volumes/kubernetes.io~configmap/settings`;
const STATE = [
  `${POD}/etc-hosts`,
  `${POD}/containers/db/0a1b2c3d`,
  `${POD}/plugins/kubernetes.io~empty-dir/wrapped_settings/ready`,
  `${POD}/volumes/kubernetes.io~csi/pv/vol_data.json`,
  `${CONFIG}/..2026_01_02_03_04_05.123456789/app.conf`,
  DATABASE,
  `${KUBELET}/cpu_manager_state`,
  `${KUBELET}/device-plugins/kubelet_internal_checkpoint`,
  '/var/lib/cni/networks/cbr0/10.244.1.7',
  `/var/lib/cni/results/flannel-${'a'.repeat(64)}-eth0`,
];
/** By the directory in which they are set aside. */
const ONLY_COPIES = [
  ...[
    `${POD}/volumes/kubernetes.io~csi/pv/mount/rows`,
    `${POD}/volumes/kubernetes.io~csi/pv/mount/etc-hosts`,
    `${POD}/volumes/kubernetes.io~nfs/share/rows`,
    `${POD}/volumes/kubernetes.io~empty-dir/cache/rows`,
    `${POD}/volume-subpaths/pv/db/0`,
    `${POD}/containers/db/core dump`,
    `${CONFIG}/notes`,
    `${KUBELET}/checkpoints/checkpoint-db.tar`,
    `${KUBELET}/device-plugins/vendor/licence`,
    `${KUBELET}/plugins_registry/notes`,
  ].map((path) => [path, KUBELET] as const),
  [`${ROOT}/io.containerd.vendor.v1/keys`, ROOT],
  ['/var/lib/cni/networks/cbr0/notes', '/var/lib/cni'],
] as const;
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
    for (const path of [...STATE, ...KEPT, PROOF]) host.put(path);
  });
  afterEach(() => host.remove());
  const discard = () => host.run([...REPAIR_NODE, 'discard', KUBELET]);

  const asideIn = (directory: string) => host.run(['sh', '-c', `echo ${directory}/before-reset-*`]).stdout.trim();
  const report = async () => {
    const ctx = recordingContext();
    const exec: Machine['exec'] = (own, argv) =>
      host.machine.exec(
        own,
        argv[3] === 'facts' ? ['printf', 'fact\\tarch\\tx86_64\\nfact\\tcomplete\\tyes\\n'] : argv,
      );
    await reportSetAside(ctx, { ...host.machine, exec });
    return ctx.events.flatMap((event) => (event.code === 'warning' ? event.data.text : []));
  };

  it('discards only state, and can run again', async () => {
    host.run(['ln', '-s', '..data/app.conf', `${CONFIG}/app.conf`]);
    for (const _run of [1, 2]) expect(discard()).toEqual({ exitCode: 0, stdout: '', stderr: '' });
    expect(host.existing([...STATE, POD, ...KEPT])).toEqual(KEPT);
    expect(await report()).toEqual([]);
  });

  it('sets aside every file that nothing makes again, with the empty directories beside it', () => {
    for (const [path] of ONLY_COPIES) host.put(path);
    const empty = `${POD}/volumes/kubernetes.io~csi/pv/mount/pg_tblspc`;
    host.run(['mkdir', empty]);
    for (const _run of [1, 2]) expect(discard()).toEqual({ exitCode: 0, stdout: '', stderr: '' });
    const asides = new Map([KUBELET, ROOT, '/var/lib/cni'].map((base) => [base, asideIn(base)]));
    const moved = ([path, base]: readonly [string, string]) => path.replace(base, asides.get(base) ?? '');
    const wanted = [...ONLY_COPIES, [empty, KUBELET] as const].map(moved);
    const gone = [POD, ...STATE, ...STATE.slice(0, 5).map((path) => moved([path, KUBELET]))];
    expect(host.existing([...wanted, ...gone])).toEqual(wanted);
  });

  it('names what it has set aside, with its size and a command that removes it', async () => {
    host.put(`${KUBELET}/checkpoints/db.tar`, 'x'.repeat(2 ** 21));
    host.put(`${POD}/volumes/kubernetes.io~csi/pv/mount/rows`);
    discard();
    const [text = '', ...more] = await report();
    expect(more).toEqual([]);
    expect(text).toMatch(/^w1: set aside 2[.\d]* Mi?B in \/var\/lib\/kubelet\/before-reset-\w+: /);
    expect(text).toContain('checkpoints/db.tar');
    expect(text).toContain('555555555555/volumes/kubernetes.io~csi/pv');
    host.run(['sh', '-c', text.split('to remove it: quorate machine exec w1 -- ')[1] ?? '']);
    expect([await report(), host.existing(KEPT)]).toEqual([[], KEPT]);
  });

  it('copies nothing to another file system', () => {
    host.put(`${POD}/volumes/kubernetes.io~nfs/share/rows`);
    host.boot = `mount --bind ${KUBELET}/pods ${KUBELET}/pods`;
    expect(discard().stdout).toContain(`kept ${POD}: it has files that nothing makes again`);
    expect(host.get(`${POD}/volumes/kubernetes.io~nfs/share/rows`)).toBe('x');
  });

  it('deletes nothing in the boot that disabled the kubelet', () => {
    host.run(['mkdir', '/run', '/etc']);
    expect(host.run([...REPAIR_NODE, 'hold']).exitCode).toBe(0);
    expect([discard().exitCode, host.existing(STATE)]).toEqual([1, STATE]);
  });

  it('keeps a copy of a program that it replaces', () => {
    host.put('/opt/cni/bin/bridge', 'patched');
    host.run([...REPAIR_NODE, 'keep_programs', '/opt/cni/bin/bridge', '/opt/cni/bin/deleted']);
    expect(host.get(`${asideIn(ROOT)}/bridge`)).toBe('patched');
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

  it("sets containerd's data aside unless its images are known to be safe", async () => {
    host.run(['rm', PROOF]);
    discard();
    const moved = DATABASE.replace(ROOT, asideIn(ROOT));
    expect(host.existing([DATABASE, moved])).toEqual([moved]);
    expect(await report()).toEqual([expect.stringContaining("containerd's old images and containers")]);
  });

  it('disables a stray CNI configuration', () => {
    for (const name of ['05-old.conf', '10-flannel.conflist', 'flannel/own.conf']) host.put(`/etc/cni/net.d/${name}`);
    host.run([...REPAIR_NODE, 'reset_cni']);
    expect(host.run(['ls', '/etc/cni/net.d']).stdout).toBe('05-old.conf.disabled\nflannel\n');
  });

  it('overwrites no CNI configuration that it has disabled before', () => {
    for (const name of ['05-old.conf', '05-old.conf.disabled']) host.put(`/etc/cni/net.d/${name}`, name);
    host.run([...REPAIR_NODE, 'reset_cni']);
    expect(host.run(['sh', '-c', 'cat /etc/cni/net.d/*']).stdout).toBe('05-old.conf.disabled05-old.conf');
  });

  describe('carries images', () => {
    const SAVED = `${ROOT}/quorate-saved-images`;
    const carry = (...args: string[]) => host.run([...CARRY_IMAGES, ...args]);
    const save = (...lines: string[]) => {
      host.put('/input', lines.join('\n'));
      return host.run(['sh', '-c', '"$@" < /input', 'sh', ...CARRY_IMAGES, 'save', 'disposable']);
    };
    beforeEach(() => {
      host.fake(
        'ctr',
        `shift 3; verb=$1; shift
        case $verb,$1 in
          *,--help) ;;
          export,*) file=$1; shift; echo "$*" > "$file"; case $* in *damaged*) exit 1 ;; esac ;;
          import,*) ! grep -q foreign "$1" && cat "$1" >> /loaded ;;
          ls,*) tr ' ' '\\n' < /loaded ;;
          label,*) echo "$*" >> /labels ;;
        esac`,
      );
    });

    it('in one archive, with all names and labels', () => {
      expect(save('shop:1', 'shop:1 team=a b', 'shop:2', 'shop@sha256:1')).toMatchObject({ exitCode: 0, stdout: '' });
      discard();
      expect(carry('restore')).toMatchObject({ exitCode: 0, stdout: '' });
      expect([host.get('/loaded'), host.get('/labels')]).toEqual([
        'shop:1 shop:2 shop@sha256:1\n',
        'shop:1 team=a b\n',
      ]);
      host.run(['mkdir', '/etc']);
      host.run([...REPAIR_NODE, 'release', 'renewed']);
      expect(host.run(['ls', ROOT]).stdout).toBe('');
    });

    it('but names those that it cannot, and keeps their store', () => {
      expect(save('damaged:1', 'shop:1').stdout).toBe('cannot save the image damaged:1\n');
      discard();
      carry('restore');
      expect(host.get('/loaded')).toBe('shop:1\n');
      expect(host.get(DATABASE.replace(ROOT, asideIn(ROOT)))).toBe('x');
    });

    it('and sets an archive aside that does not load', () => {
      save('foreign:1');
      discard();
      expect(carry('restore').stdout).toContain('cannot load all images of');
      expect(host.get(`${asideIn(ROOT)}/images.tar`)).toBe('foreign:1\n');
    });

    it('and drops an archive only while containerd still has its images', () => {
      save('shop:1');
      carry('drop_copies');
      expect(host.existing([SAVED, PROOF])).toEqual([]);
      save('shop:1');
      discard();
      // Somebody has started the kubelet, so the repair begins again.
      save('other:1');
      carry('drop_copies');
      save('other:2');
      discard();
      carry('restore');
      expect(host.get('/loaded')).toBe('shop:1\nother:2\n');
    });

    it('that an earlier release has saved', () => {
      host.put(`${SAVED}/0abc.tar`, 'shop:1\n');
      host.put(`${SAVED}/0abc.name`, 'shop:1 pinned\n');
      expect(carry('restore').stdout).toBe('');
      expect(host.get('/labels')).toBe('shop:1 io.cri-containerd.pinned=pinned\n');
    });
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
