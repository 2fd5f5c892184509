// What a change of spec.registries does on machines, some of whose files their owner has written.

import { beforeAll, expect, it } from 'vitest';
import type { RegistryAccess } from '../../../../src/artifacts/download/registry-access.ts';
import { fileGroupInput } from '../../../../src/change/files/node-groups.ts';
import { checkRegistryCredentials, registrySteps } from '../../../../src/change/software/registries.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { WRITTEN_DIR } from '../../../../src/node/paths.ts';
import type { RegistriesSpec } from '../../../../src/spec/types.ts';
import { RootedMachine } from '../../../helpers/machines/rooted-machine.ts';
import { healthyCluster, type Seen } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

const HOSTS = '/etc/containerd/certs.d';
const CREDENTIALS = '/var/lib/kubelet/config.json';
const access: RegistryAccess = { credentials: new Map([['r.example.com', 'YTpi']]), caBundles: new Map() };
const mirrors = { 'docker.io': ['https://m.example.com'] };
let healthy: Seen;
beforeAll(async () => {
  healthy = await healthyCluster(makeSpec());
});

function stepsFor(host: RootedMachine, registries?: RegistriesSpec, registryAccess: Seen['registryAccess'] = access) {
  const spec = makeSpec({ overrides: registries === undefined ? {} : { registries } });
  const { cp1 } = healthy.machines;
  const facts = { ...(cp1?.facts ?? expect.fail()), files: host.files() };
  const machines = { ...healthy.machines, cp1: { name: 'cp1', state: 'running' as const, facts } };
  const observed = { ...healthy, machines, ...(registries === undefined ? {} : { registryAccess }) };
  return registrySteps(fileGroupInput(spec, observed, spec.machines[0] ?? expect.fail()) ?? expect.fail());
}

it('writes what cluster.yaml names, removes it again, and leaves the files of others alone', async () => {
  const host = new RootedMachine();
  const owners = [`${HOSTS}/quay.io/hosts.toml`, `${HOSTS}/docker.io/client.cert`];
  for (const path of owners) host.put(path, 'mine');
  const apply = async (registries?: RegistriesSpec) => {
    const [step] = stepsFor(host, registries);
    await step?.run(silentContext(), { fleet: { machine: () => host.machine } } as never);
    return step?.title;
  };
  const paths = () => Object.keys(host.files()).filter((path) => !path.startsWith(WRITTEN_DIR));
  expect(await apply()).toBeUndefined();
  expect(await apply({ mirrors, credentialsFile: 'c' })).toBe('write registry settings (2 files)');
  expect(paths().sort()).toEqual([...owners, `${HOSTS}/docker.io/hosts.toml`, CREDENTIALS].sort());
  expect(await apply({ mirrors, credentialsFile: 'c' })).toBeUndefined();
  expect(await apply({ credentialsFile: 'c' })).toBe(`remove ${HOSTS}/docker.io/hosts.toml`);
  expect(await apply()).toBe(`remove ${CREDENTIALS}`);
  expect(paths().sort()).toEqual([...owners].sort());
  expect(Object.keys(host.files())).toHaveLength(owners.length);
  host.remove();
});

it('needs the operator’s files only while a machine lacks its own', () => {
  const host = new RootedMachine();
  const problem = { problem: 'cannot read c: there is no such file', hint: 'write it' };
  const settings = { credentialsFile: 'c' };
  expect(() => stepsFor(host, settings, problem)).toThrowError(/cannot read c/);
  host.put(CREDENTIALS, '{}');
  expect(stepsFor(host, settings, problem)).toEqual([]);
  host.remove();
});

it('stops up while credentials are unnamed, and lets a repair keep what machines have', () => {
  const host = new RootedMachine();
  const registryAccess = { problem: 'c has others', hint: 'add credentialsFor', isUnnamed: true } as const;
  const refusal = expect.objectContaining({ code: 'CREDENTIALS_UNNAMED', hint: 'add credentialsFor' });
  expect(() => stepsFor(host, { credentialsFile: 'c' }, registryAccess)).toThrow(refusal);
  host.put(CREDENTIALS, '{}');
  expect(stepsFor(host, { credentialsFile: 'c' }, registryAccess)).toEqual([]);
  expect(() => checkRegistryCredentials.plan(makeSpec(), { ...healthy, registryAccess })).toThrow(refusal);
  host.remove();
});

it('takes credentials that are no longer named from a node, and from its copies', async () => {
  const host = new RootedMachine();
  const tools = { fleet: { machine: () => host.machine } } as never;
  const settings = { mirrors, credentialsFile: 'c' };
  const credentials = new Map([...access.credentials, ['docker.io', 'cGVyc29uYWw='], ['ghcr.io', 'cGVyc29uYWw=']]);
  await stepsFor(host, settings, { ...access, credentials })[0]?.run(silentContext(), tools);
  const holders = async () => {
    const paths = Object.keys(host.files());
    const texts = await Promise.all(paths.map((path) => host.machine.readFile(silentContext(), path)));
    return texts.filter((text) => Buffer.from(text ?? '').includes('cGVyc29uYWw=')).length;
  };
  expect(await holders()).toBeGreaterThan(1);
  await stepsFor(host, settings)[0]?.run(silentContext(), tools);
  expect(await holders()).toBe(0);
  host.remove();
});

it('shows what changes in a plan, and no login', async () => {
  const host = new RootedMachine();
  const settings = { mirrors, credentialsFile: 'c' };
  const credential = (text: string) => Buffer.from(text).toString('base64');
  const credentials = new Map(
    ['docker.io', 'm.example.com', 'r.example.com'].map((name) => [name, credential(`ops:old ${name}`)]),
  );
  const tools = { fleet: { machine: () => host.machine } } as never;
  await stepsFor(host, settings, { ...access, credentials })[0]?.run(silentContext(), tools);
  const changed = new Map([...credentials].map(([name]) => [name, credential(`ops:new ${name}`)]));
  const [step] = stepsFor(host, settings, { ...access, credentials: changed });
  const lines = (await step?.explain?.(silentContext(), tools))?.join('\n') ?? '';
  expect(lines).toContain("+ Authorization = 'Basic (hidden)'");
  expect(lines).toMatch(/\+ +"auth": "\(hidden\)"/);
  for (const secret of [...credentials.values(), ...changed.values()]) expect(lines).not.toContain(secret.slice(0, 12));
  host.remove();
});
