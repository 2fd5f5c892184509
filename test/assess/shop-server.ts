// The shop on a real API server with an audit log, and quorate installed for a user without privileges.

import { chmod, cp, mkdir, mkdtemp, readFile, realpath, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { sourceOf } from '../../src/assess/collect/sources.ts';
import { mapLimit } from '../../src/core/concurrency.ts';
import { writeYaml } from '../../src/core/formats/yaml.ts';
import { type ApiObject, pod, shop } from '../helpers/assess/shop.ts';
import { intermediateCa } from '../helpers/pki/intermediate-ca.ts';
import { type CliResult, LAUNCHER, mustRun, quorate, ROOT } from '../support/cli.ts';
import { type ControlPlane, PORT, startControlPlane } from './control-plane.ts';

export const USERS = ['assessor', 'limited', 'tenant', 'nobody'] as const;
export const tokenOf = (user: string): string => `token-of-${user}`;
/** More than one page. */
export const PENDING_PODS = 520;
const FITS_NOWHERE = { nodeSelector: { pool: 'none' }, containers: [{ name: 'app', image: 'app' }] };

export interface AuditEvent {
  readonly verb: string;
  readonly requestURI: string;
  readonly userAgent?: string;
  readonly user: { readonly username: string };
}

export interface ShopServer {
  readonly plane: ControlPlane;
  /** Everyone may read and write here. */
  readonly directory: string;
  /** The user's home. */
  readonly home: string;
  /** Writes a kubeconfig with the context `prod`, and returns its path. */
  kubeconfig(name: string, user: object, cluster?: object): Promise<string>;
  /** `quorate assess ARGS` as the user nobody, with only HOME, PATH and `env`. */
  assess(args: readonly string[], env?: Readonly<Record<string, string>>): Promise<CliResult>;
  /** Every request of quorate so far. */
  audit(): Promise<AuditEvent[]>;
  stop(): Promise<void>;
}

async function auditFlags(directory: string): Promise<string[]> {
  // RequestReceived is logged before the response is sent.
  const policy = { apiVersion: 'audit.k8s.io/v1', kind: 'Policy', omitStages: ['ResponseComplete'] };
  const rules = [{ level: 'Metadata', users: [...USERS, 'admin'] }];
  await writeFile(join(directory, 'policy.yaml'), writeYaml({ ...policy, rules }));
  await writeFile(join(directory, 'tokens.csv'), USERS.map((user) => `${tokenOf(user)},${user},${user}\n`).join(''));
  return [
    `--audit-policy-file=${directory}/policy.yaml`,
    `--audit-log-path=${directory}/audit.log`,
    `--token-auth-file=${directory}/tokens.csv`,
  ];
}

async function create(plane: ControlPlane, object: ApiObject): Promise<void> {
  const { apiVersion, metadata, status } = object;
  const namespace = metadata?.namespace ? `/namespaces/${metadata.namespace}` : '';
  const resource = sourceOf(object)?.resource ?? 'secrets';
  const path = `${apiVersion === 'v1' ? '/api' : '/apis'}/${apiVersion}${namespace}/${resource}`;
  await plane.request('POST', path, object);
  if (object.kind === 'Pod' && status) await plane.request('PATCH', `${path}/${metadata?.name}/status`, { status });
}

/** As `npm install` leaves it: the checkout may be in a directory that only root can enter. */
async function install(directory: string): Promise<string> {
  await mustRun(['--version']);
  await cp(await realpath(join(ROOT, 'dist/current')), join(directory, 'app/dist/package'), { recursive: true });
  await cp(LAUNCHER, join(directory, 'app/quorate'));
  await writeFile(join(directory, 'app/package.json'), '{"type":"module"}');
  return join(directory, 'app/quorate');
}

export async function startShopServer(): Promise<ShopServer> {
  const directory = await mkdtemp(join(tmpdir(), 'quorate-user-'));
  const home = join(directory, 'home');
  await mkdir(home);
  for (const path of [directory, home]) await chmod(path, 0o777);
  const launcher = await install(directory);
  // As under a company's root, which kubeadm leaves out of kubeconfigs.
  const plane = await startControlPlane({ ca: await intermediateCa('test-ca'), flags: auditFlags });
  const stop = async (): Promise<void> => {
    await plane.stop();
    await rm(directory, { recursive: true, force: true });
  };
  try {
    for (const object of shop()) await create(plane, object);
    const pending = Array.from({ length: PENDING_PODS }, (_, index) =>
      pod(`default/waiting-${index}`, '', {}, FITS_NOWHERE),
    );
    await mapLimit(pending, 8, (object) => create(plane, { ...object, status: undefined }));
  } catch (error) {
    await stop();
    throw error;
  }
  const kubeconfig: ShopServer['kubeconfig'] = async (name, user, more = {}) => {
    const cluster = { server: `https://127.0.0.1:${PORT}`, 'certificate-authority-data': btoa(plane.ca), ...more };
    const contexts = [{ name: 'prod', context: { cluster: 'c', user: 'u' } }];
    const config = { clusters: [{ name: 'c', cluster }], users: [{ name: 'u', user }], contexts };
    await writeFile(join(directory, name), writeYaml({ ...config, 'current-context': 'prod' }));
    return join(directory, name);
  };
  const assess: ShopServer['assess'] = (args, env = {}) => {
    const variables = Object.entries({ HOME: home, PATH: `${dirname(process.execPath)}:/usr/bin:/bin`, ...env });
    const user = ['setpriv', '--reuid=65534', '--regid=65534', '--clear-groups', 'env', '-i', '-C', directory];
    return quorate(['assess', ...args], {
      launcher,
      under: [...plane.under, ...user, ...variables.map((pair) => pair.join('='))],
    });
  };
  const audit = async (): Promise<AuditEvent[]> => {
    const lines = (await readFile(join(plane.directory, 'audit.log'), 'utf8')).trim().split('\n');
    return lines.map((line): AuditEvent => JSON.parse(line)).filter(({ userAgent }) => userAgent === 'quorate');
  };
  return { plane, directory, home, kubeconfig, assess, audit, stop };
}
