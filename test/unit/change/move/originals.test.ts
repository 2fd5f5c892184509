// What counts as a running original. test/change/move-etcd.test.ts and test/change/move.test.ts have real ones.
import { describe, expect, it, onTestFinished } from 'vitest';
import { refuseRunningOriginals } from '../../../../src/change/move/originals.ts';
import type { Observation } from '../../../../src/cluster/observed.ts';
import type { Move } from '../../../../src/cluster/view/moved-hosts.ts';
import type { Fleet } from '../../../../src/machines/fleet.ts';
import { kubeletCertificates } from '../../../../src/pki/expected.ts';
import { issueCertificates } from '../../../../src/pki/issue.ts';
import { startApi } from '../../../helpers/api/kube-server.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { API_DOWN, healthyFleet } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { skipPauses } from '../../../helpers/system/pauses.ts';

skipPauses();

const ctx = recordingContext();
const plain = makeSpec();
const spec = { ...plain, machines: plain.machines.map((one) => ({ ...one, ssh: { host: one.address, port: 22 } })) };
const { observed: healthy, material } = await healthyFleet(spec, Date.now());
const NEW = '10.88.0.77';
const machineOf = (name: string) => spec.machines.find((one) => one.name === name) ?? expect.fail();

async function servingCertificate(name: string): Promise<string> {
  const serving = kubeletCertificates(machineOf(name)).slice(-1);
  return String((await issueCertificates(material, spec, serving, { nowMs: Date.now() }))[0]?.content);
}

interface Scene {
  /** The machine that has moved. */
  readonly name: string;
  readonly isStopped?: boolean;
  readonly keepsOldAddress?: boolean;
  /** At the old address. Other ports are silent. */
  readonly ports?: Readonly<Record<number, string>>;
  readonly certificate?: string;
  readonly hasSameKey?: boolean;
  readonly servesOperator?: boolean;
  readonly renewsLease?: boolean;
  readonly kube?: Observation['kube'];
}

async function check({ name, ports = {}, certificate = '', kube = healthy.kube, ...scene }: Scene): Promise<void> {
  const old = machineOf(name).address;
  const all = spec.machines.map((machine) => {
    const facts = healthy.machines[machine.name]?.facts ?? expect.fail();
    if (machine.name !== name) return { machine, facts, former: [], isStarted: false };
    const addresses = scene.keepsOldAddress ? [old, NEW] : [NEW];
    const moved = { ...facts, addresses, ...(scene.isStopped && { running: [], units: {} }) };
    return { machine: { ...machine, address: NEW }, facts: moved, former: [old], isStarted: false };
  });
  const [hosts, others] = [all.filter(({ former }) => former[0]), all.filter(({ former }) => !former[0])];
  const move: Move = { isWhole: false, hosts, others, members: all.slice(0, 3) };
  const print = (argv: readonly string[]): readonly string[] => {
    if (argv[0] === 'perl')
      return argv.slice(7).map((one) => `${ports[Number(one.split(' ')[1])] ?? 'silent'}\t${one}`);
    if (argv[3] === 'serving') return argv.slice(4).map((target) => `served\t${target}\t${btoa(certificate)}`);
    return scene.hasSameKey ? ['same'] : [];
  };
  const exec = async (_ctx: unknown, argv: readonly string[]) => ({ stdout: print(argv).join('\n') });
  const fleet = { spec, machine: (one: string) => ({ ...machineOf(one), exec }) } as unknown as Fleet;
  let renewedMs = 0;
  const api = await startApi(ctx, () => {
    if (scene.renewsLease) renewedMs += 10_000;
    return { body: { spec: { renewTime: new Date(renewedMs).toISOString() } } };
  });
  onTestFinished(api.close);
  const tools = { fleet, kube: async () => api.kube, probe: async () => ({ ready: scene.servesOperator === true }) };
  await refuseRunningOriginals(ctx, tools, { ...healthy, kube }, move);
}

const refusal = (code: string, sign: string) => ({ code, message: expect.stringContaining(sign) });

describe('a copied worker', () => {
  it("is refused if its old address serves its certificate, and not for another machine's", async () => {
    const scene = { name: 'w1', ports: { 10250: 'reached' } };
    await expect(check({ ...scene, certificate: await servingCertificate('w1') })).rejects.toMatchObject({
      ...refusal('MACHINE_UNFIT', 'the original of w1: port 10250 serves its certificate'),
      hint: expect.stringContaining('keep 10.88.0.21 for w1 in cluster.yaml'),
    });
    await check({ ...scene, certificate: await servingCertificate('w2') });
  });

  it('is refused if its Lease is renewed while its own kubelet is stopped', async () => {
    const scene = { name: 'w1', isStopped: true, renewsLease: true };
    await expect(check(scene)).rejects.toMatchObject(refusal('MACHINE_UNFIT', 'another kubelet renews its Lease'));
    await check({ ...scene, isStopped: false });
    await check({ ...scene, renewsLease: false });
  });

  it('is refused for its SSH host key only if the port of the kubelet is filtered too', async () => {
    const scene = { name: 'w1', ports: { 22: 'reached' }, hasSameKey: true, kube: API_DOWN };
    await expect(check(scene)).rejects.toMatchObject(refusal('MACHINE_UNFIT', 'its SSH host key'));
    await check({ ...scene, hasSameKey: false });
    await check({ ...scene, ports: { 22: 'reached', 10250: 'refused' } });
  });
});

it('a member that keeps its old address is refused if that address still serves after its stop', async () => {
  const scene = { name: 'cp2', keepsOldAddress: true, servesOperator: true, kube: API_DOWN };
  await check(scene);
  await expect(check({ ...scene, isStopped: true })).rejects.toMatchObject(
    refusal('ETCD_QUORUM_AT_RISK', 'the original of cp2: its API server responds to this host'),
  );
  await check({ ...scene, isStopped: true, servesOperator: false });
});
