// What every local machine's operating system consists of. Any change here gives a new image (rootfs.ts:
// baseImageId).
import boot from './boot-machine.sh';

/**
 * Beyond the minimal system: systemd, network tools for Kubernetes nodes (kubernetes.io, "Installing kubeadm"), both
 * load balancers with keepalived, tools for operators, for backups, and for the file systems of drills.
 */
export const BASE_PACKAGES: readonly string[] = [
  'systemd',
  'systemd-sysv',
  'dbus',
  'iproute2',
  'nftables',
  'iptables',
  'conntrack',
  'kmod',
  'haproxy',
  'nginx',
  'libnginx-mod-stream',
  'keepalived',
  'procps',
  'curl',
  'ca-certificates',
  'openssl',
  'socat',
  'ethtool',
  'util-linux',
  'e2fsprogs',
  'openssh-server',
  'iputils-ping',
  'jq',
  'sysstat',
  'age',
  'rclone',
];

/** Not installed into the image. */
export const EXCLUDED_PATHS: readonly string[] = [
  '/usr/share/doc/*',
  '/usr/share/man/*',
  '/usr/share/info/*',
  '/usr/share/locale/*',
];

/** Installed, but not started. */
export const DISABLED_UNITS: readonly string[] = [
  'haproxy.service',
  'nginx.service',
  'keepalived.service',
  'ssh.service',
  'sysstat.service',
];

/**
 * Units without a use in a container, or with unwanted periodic work. Without them a machine boots in half a second.
 */
export const MASKED_UNITS: readonly string[] = [
  // consoles
  'getty.target',
  'getty@tty1.service',
  'getty-static.service',
  'console-getty.service',
  'systemd-ask-password-console.path',
  'systemd-ask-password-wall.path',
  // periodic work
  'apt-daily.timer',
  'apt-daily-upgrade.timer',
  'dpkg-db-backup.timer',
  'e2scrub_all.timer',
  'e2scrub_reap.service',
  'fstrim.timer',
  'sysstat-collect.timer',
  'sysstat-summary.timer',
  // devices, kernel and disks belong to this host
  'systemd-udevd.service',
  'systemd-udev-trigger.service',
  'systemd-hwdb-update.service',
  'systemd-modules-load.service',
  'kmod-static-nodes.service',
  'systemd-pstore.service',
  'systemd-repart.service',
  'systemd-binfmt.service',
  'proc-sys-fs-binfmt_misc.automount',
  'systemd-random-seed.service',
  'systemd-pcrphase.service',
  'systemd-pcrphase-sysinit.service',
  'dev-hugepages.mount',
  'sys-fs-fuse-connections.mount',
  'sys-kernel-config.mount',
  'sys-kernel-debug.mount',
  'sys-kernel-tracing.mount',
  'cryptsetup.target',
  'veritysetup.target',
  'integritysetup.target',
  // quorate sets the identity
  'systemd-firstboot.service',
  'systemd-machine-id-commit.service',
  'systemd-sysusers.service',
  'systemd-network-generator.service',
  // logins on terminals
  'systemd-update-utmp.service',
  'systemd-update-utmp-runlevel.service',
  'systemd-initctl.socket',
  'systemd-journald-audit.socket',
];

const BOOT_UNIT = `[Unit]
Description=Network, cgroups and mount propagation of a quorate machine
DefaultDependencies=no
After=local-fs.target
Before=network-pre.target sysinit.target
Wants=network-pre.target

[Service]
Type=oneshot
RemainAfterExit=yes
EnvironmentFile=/etc/quorate/network.env
ExecStart=/usr/lib/quorate/boot

[Install]
WantedBy=sysinit.target
`;

/** The kernel log belongs to the host. The machine's journal must survive restarts and must not fill the disk. */
const JOURNALD_CONF = `[Journal]
Storage=persistent
SystemMaxUse=50M
ReadKMsg=no
`;

/** Each machine makes its own host keys when its SSH server first starts. */
const SSH_KEYS_CONF = `[Service]
ExecStartPre=
ExecStartPre=/usr/bin/ssh-keygen -A
ExecStartPre=/usr/sbin/sshd -t
`;

export const BASE_FILES: readonly { readonly path: string; readonly content: string; readonly mode: number }[] = [
  { path: '/etc/systemd/system/quorate-boot.service', content: BOOT_UNIT, mode: 0o644 },
  { path: '/usr/lib/quorate/boot', content: boot, mode: 0o755 },
  { path: '/etc/systemd/journald.conf.d/quorate.conf', content: JOURNALD_CONF, mode: 0o644 },
  { path: '/etc/systemd/system/ssh.service.d/quorate.conf', content: SSH_KEYS_CONF, mode: 0o644 },
  { path: '/etc/machine-id', content: '', mode: 0o444 },
];

export const ENABLED_UNITS: readonly { readonly unit: string; readonly wantedBy: string }[] = [
  { unit: 'quorate-boot.service', wantedBy: 'sysinit.target' },
];
