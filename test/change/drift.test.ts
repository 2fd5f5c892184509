// Machines that differ from what `up` has set, and that shut down or boot while something is in the way.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { providerOf } from '../../bench/machines.ts';
import { imageReference } from '../../src/artifacts/catalog.ts';
import { openFleet } from '../../src/change/open/open-fleet.ts';
import { silentContext } from '../../src/core/context.ts';
import { exporter } from '../../src/node/addons/monitoring/node-exporter.ts';
import type { Component } from '../../src/node/component.ts';
import { REPORT_CONSTANTS } from '../../src/node/facts/hardware-report.ts';
import { localApiServerRouting } from '../../src/node/load-balancers/own-server.ts';
import {
  BACKUP_STATE_DIR,
  CONFLIST_PATH,
  ETCD_KEYS_DIR,
  HARDWARE_REPORT_PATH,
  KEPT_DIR_NAME,
  KEPT_METRICS_DIR,
  LOADED_TABLES_DIR,
  LOCAL_VOLUMES_DIR,
  MACHINE_METRICS_DIR,
  UNITS_DIR,
} from '../../src/node/paths.ts';
import { renderClusterYaml } from '../../src/spec/init.ts';
import { parseSpec } from '../../src/spec/load.ts';
import type { ClusterSpec } from '../../src/spec/types.ts';
import { LAUNCHER, mustRun } from '../support/cli.ts';
import { adminOf } from '../support/clients/admin.ts';
import { buildForSuite } from '../support/suite-cluster.ts';
import { until } from '../support/wait.ts';
import { filesOn, machineOf } from '../unit/node/helpers.ts';

const YAML = renderClusterYaml({ name: 'drift', subnet: '10.88.93.0/24', controlPlanes: 1, workers: 1 });
const { spec } = parseSpec(YAML);
const ctx = silentContext();
const fleet = openFleet(ctx, spec);
const admin = adminOf(ctx, fleet);
const WORKER = 'worker1';
const LIMIT = { deadlineMs: 120_000, everyMs: 1_000 };
const MAY_FAIL = { allowFailure: true, timeoutMs: 600_000 };
let file = '';

const on = (machine: string, script: string) => admin.run(machine, ['sh', '-ec', script]);
const run = async (...args: readonly string[]) => (await mustRun([...args, '-f', file])).stdout;
const say = (text: string) => void process.stdout.write(`${text}\n`);
const expectEmptyPlan = async () => expect(await run('plan')).toContain('the cluster matches cluster.yaml');

beforeAll(async () => {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-drift-'));
  file = join(directory, 'cluster.yaml');
  writeFileSync(file, YAML);
  const remove = await buildForSuite(spec.name, file);
  return () => remove().then(() => rmSync(directory, { recursive: true }));
});

it('has an empty plan after `up`', expectEmptyPlan);

const PKI = '/etc/kubernetes/pki';
const WATCHDOG = 'quorate-node-balancer-watchdog.service';
const stat = (path: string) => `stat -c '%a %u' ${path}`;

/** The machine, a change, what the plan says of it, and a command whose output shows the effect. */
const DRIFT: readonly (readonly [machine: string, change: string, named: string, effect: string])[] = [
  [WORKER, 'chmod 666 /etc/containerd/config.toml', 'config.toml: mode 0666', stat('/etc/containerd/config.toml')],
  [WORKER, 'chown 1000 /usr/local/bin/ctr', 'ctr: owner 1000', stat('/usr/local/bin/ctr')],
  // With an old modification time, as a copy from an archive has.
  [WORKER, 'cp -p /bin/false /opt/cni/bin/ptp', 'differs: /opt/cni/bin/ptp', 'sha256sum /opt/cni/bin/ptp'],
  [WORKER, `sed -i s/ptp/bridge/ ${CONFLIST_PATH}`, `${CONFLIST_PATH} was changed`, `cat ${CONFLIST_PATH}`],
  [WORKER, 'sysctl -w net.ipv4.ip_forward=0', 'ip_forward is 0', 'sysctl net.ipv4.ip_forward'],
  [WORKER, 'nft flush chain inet quorate input', 'table inet quorate', 'nft -s list table inet quorate'],
  [WORKER, `systemctl stop ${WATCHDOG}`, `${WATCHDOG} is not running`, `systemctl show -p ActiveState ${WATCHDOG}`],
  [
    'cp1',
    'systemctl restart quorate-network; nft delete table inet quorate_retry',
    'no table inet quorate_retry',
    'nft list tables | grep -c _retry || true',
  ],
  ['cp1', `chmod 644 ${PKI}/ca.key`, 'ca.key: mode 0644', stat(`${PKI}/ca.key`)],
  ['cp1', `chmod 777 ${PKI}`, `${PKI}: mode 0777`, stat(PKI)],
  ['cp1', `rm ${PKI}/front-proxy-client.key`, 'client.key is missing', `ls ${PKI}`],
  ['cp1', `rm ${ETCD_KEYS_DIR}/peer.key`, 'lacks peer.key', `ls ${ETCD_KEYS_DIR}`],
];

it('names each difference, and `up` ends it without restarting a container, containerd or a kubelet', async () => {
  const effects = () => Promise.all(DRIFT.map(([machine, , , effect]) => on(machine, effect)));
  const programs = 'pgrep -x "kubelet|containerd|etcd|kube-apiserver|coredns|flanneld|kube-proxy"';
  const processes = () => Promise.all(spec.machines.map(({ name }) => on(name, programs)));
  const [before, running] = [await effects(), await processes()];
  for (const [machine, change] of DRIFT) await on(machine, change);
  expect((await effects()).filter((effect, index) => effect === before[index])).toEqual([]);

  const plan = await run('plan');
  say(plan);
  for (const [, , named] of DRIFT) expect.soft(plan.replace(/\s+/g, ' ')).toContain(named);
  await run('up', '--yes');
  expect(await effects()).toEqual(before);
  expect(await processes()).toEqual(running);
  await expectEmptyPlan();
});

it('names a drop-in that overrides a unit, with a command that disables it', async () => {
  const directory = `${UNITS_DIR}/quorate-hardware-probe.service.d`;
  await on(
    WORKER,
    `mkdir ${directory}; printf '[Service]\\nRestart=no' > ${directory}/a.conf; systemctl daemon-reload`,
  );
  const { notes } = JSON.parse(await run('plan', '-o', 'json')) as { notes: { id: string; fix: string }[] };
  const { fix } = notes.find(({ id }) => id === 'unit-overridden') ?? expect.fail('no note');
  await execa('sh', ['-c', fix.replace(/^quorate /, '"$0" -f "$1" '), LAUNCHER, file]);
  expect(await on(WORKER, 'systemctl show -p Restart quorate-hardware-probe')).toBe('Restart=always');
});

const UNIT = 'quorate-node-balancer.service';

it('kills a node-local load balancer that hangs, from inside its sandbox', async () => {
  const mainPid = () => on(WORKER, `systemctl show --value -p MainPID ${UNIT}`);
  const status = await on(WORKER, `cat /proc/$(systemctl show --value -p MainPID ${WATCHDOG})/status`);
  expect(status).toMatch(/CapBnd:\s+0+\n[\s\S]*NoNewPrivs:\s+1/);
  const before = await mainPid();
  await on(WORKER, `systemctl kill --signal=STOP ${UNIT}`);
  await until('HAProxy runs again', async () => ![before, '0'].includes(await mainPid()), LIMIT);
  expect(await on(WORKER, `journalctl -o cat -u ${WATCHDOG}`)).toContain('does not respond: killing it');
});

/** Installs the script and the service of a component that only other settings would bring. */
async function install(component: Component, settings: Partial<ClusterSpec>): Promise<void> {
  const files = filesOn({ ...spec, ...settings }, machineOf(spec, 'cp1'), component);
  await fleet.machine('cp1').writeFiles(ctx, files);
  await on('cp1', 'systemctl daemon-reload');
  onTestFinished(async () => void (await admin.run('cp1', ['rm', ...files.map(({ path }) => path)])));
}

describe('in its sandbox', () => {
  /** Returns what the run has logged. */
  async function start(name: string): Promise<string> {
    const since = await on('cp1', 'date +%s.%6N');
    const { exitCode } = await fleet.machine('cp1').exec(ctx, ['systemctl', 'start', `quorate-${name}`], MAY_FAIL);
    const log = await on('cp1', `journalctl --sync; journalctl -o cat -u quorate-${name} --since @${since}`);
    expect(exitCode, log).toBe(0);
    return log;
  }

  it('the probe writes to a disk', async () => {
    const report = await on('cp1', `cat ${HARDWARE_REPORT_PATH}`);
    expect(report).toMatch(new RegExp(`^quorate_disk_state{path="/var/lib[^"]*"} ${REPORT_CONSTANTS.DISK_OK}$`, 'm'));
    expect(await on('cp1', 'systemctl show -p NRestarts quorate-hardware-probe')).toBe('NRestarts=0');
  });

  it("the timer purges another user's expired volume", async () => {
    const entry = `${LOCAL_VOLUMES_DIR}/${KEPT_DIR_NAME}/1000000000_pvc-1`;
    await on('cp1', `mkdir -p ${entry}/data; touch ${entry}/data/a; chown -R 999 ${entry}; chmod -R 1700 ${entry}`);
    await start('expire-volumes');
    await until('it is gone', async () => (await on('cp1', `ls ${dirname(entry)}`)) === '', LIMIT);
  });

  it('the timer approves the request of a kubelet', async () => {
    const current = '/var/lib/kubelet/pki/kubelet-server-current.pem';
    await on(WORKER, `rm ${current}; systemctl restart kubelet`);
    const isApproved = () => start('approve-kubelet-serving').then(() => on(WORKER, `ls ${current}`));
    await until('the kubelet has a certificate', isApproved, LIMIT);
  });

  it('the timer makes a backup', async () => {
    await start('backup');
    expect(JSON.parse(await on('cp1', `cat ${BACKUP_STATE_DIR}/state.json`))).toMatchObject({ outcome: 'ok' });
  });

  it("the timer checks etcd's file", async () => {
    const log = await start('defragment-etcd');
    expect(log).not.toMatch(/skipped|denied|Read-only/);
  });

  it('the timer renews certificates', async () => {
    await on('cp1', 'systemctl set-environment RENEW_BELOW_DAYS=400');
    expect(await start('renew-certificates')).toMatch(/^ok: renewed .*apiserver/m);
    await on('cp1', 'systemctl unset-environment RENEW_BELOW_DAYS');
  });

  it('the timer exports metrics', async () => {
    await install(exporter, { monitoring: { enabled: true } });
    await start('machine-metrics');
    const metrics = await on('cp1', `cat ${MACHINE_METRICS_DIR}/*.prom ${KEPT_METRICS_DIR}/states.prom`);
    for (const line of ['held 1', 'servers_up 1', '{condition="Ready"} 1', '{name="apiserver"', 'attempt_success 1'])
      expect(metrics).toContain(line);
  });

  it('the redirect to the local API server loads its table, and keeps the listing', async () => {
    await install(localApiServerRouting, { loadBalancer: { type: 'external', preferLocal: true } });
    await start('own-server');
    const listing = `grep dnat ${LOADED_TABLES_DIR}/ip-quorate_own_server`;
    await until('the rules are loaded', () => on('cp1', listing), LIMIT);
    expect(await on('cp1', 'systemctl stop quorate-own-server; nft list tables')).not.toContain('own_server');
  });
});

/** Prints the times, and returns the journals of the shutdown and the boot. */
async function reboot(name: string): Promise<readonly string[]> {
  const since = await on(name, 'date +%s');
  for (const action of ['stop', 'start'] as const) {
    const startMs = Date.now();
    await providerOf(fleet)[action](ctx, spec, machineOf(spec, name));
    say(`${action} of ${name}: ${(Date.now() - startMs) / 1000} s`);
  }
  return Promise.all([-1, 0].map((boot) => on(name, `journalctl -o cat -b ${boot} --since @${since}`)));
}

const SYSTEMD_TIMEOUT = /\.(service|scope|mount): .*(timed out|result 'timeout')/;

/** Stops after quorate's unit, and counts what systemd would wait for at the very end. */
const WITNESS = `[Unit]
Before=quorate-stop-containers.service
[Service]
RemainAfterExit=yes
ExecStop=/bin/sh -c 'sleep 2; echo "left: $$(pgrep -c "containerd-shim|pause|httpd")"'
`;

it('shuts down without a timeout, while the kubelet is stopped and a container ignores SIGTERM', async () => {
  const script = 'trap "echo asked > /host/asked" TERM; httpd -p 8080; touch /host/ready; while :; do sleep 1; done';
  const container = {
    name: 'stubborn',
    image: imageReference('busybox', spec.kubernetesVersion),
    command: ['sh', '-c', script],
    volumeMounts: [{ name: 'host', mountPath: '/host' }],
  };
  const volumes = [{ name: 'host', hostPath: { path: '/var/lib/stubborn', type: 'DirectoryOrCreate' } }];
  const pod = { nodeName: WORKER, containers: [container], volumes, terminationGracePeriodSeconds: 1 };
  await admin.apply({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'stubborn', namespace: 'kube-system' },
    spec: pod,
  });
  await until('the pod runs', () => on(WORKER, 'ls /var/lib/stubborn/ready'));
  await fleet
    .machine(WORKER)
    .writeFiles(ctx, [{ path: `${UNITS_DIR}/witness.service`, content: WITNESS, mode: 0o644 }]);
  await on(WORKER, 'systemctl daemon-reload; systemctl start witness; systemctl stop kubelet');

  const [shutdown, boot] = await reboot(WORKER);
  expect(shutdown).toContain('killing processes of pods that still run');
  expect(shutdown).toContain('left: 0');
  expect(`${shutdown}${boot}`).not.toMatch(SYSTEMD_TIMEOUT);
  expect(await on(WORKER, 'cat /var/lib/stubborn/asked')).toBe('asked');
});

it("boots without a timeout while keepalived's address is missing, and takes the virtual IP once it is there", async () => {
  const dropIn = `${UNITS_DIR}/quorate-boot.service.d/late.conf`;
  const content = '[Service]\nExecStartPost=ip address flush dev host0\n';
  await fleet.machine('cp1').writeFiles(ctx, [{ path: dropIn, content, mode: 0o644 }]);

  const [shutdown, boot] = await reboot('cp1');
  expect(boot).toContain('waiting for the address');
  expect(`${shutdown}${boot}`).not.toMatch(SYSTEMD_TIMEOUT);
  await on('cp1', `rm ${dropIn}; set -a; . /etc/quorate/network.env; /usr/lib/quorate/boot; systemctl daemon-reload`);
  await until('cp1 holds the virtual IP', () => on('cp1', `ip -o address | grep -F ${spec.endpoint.vip}/`));
  await run('health', '--wait', '5m');
  await expectEmptyPlan();
});
