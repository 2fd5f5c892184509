// Follows the guide to HTTPS, with pebble in place of Let's Encrypt.
import { appendFile, copyFile, cp, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { IMPORT } from '../../../src/change/software/images.ts';
import { silentContext } from '../../../src/core/context.ts';
import { page, section, yamlBlocks } from '../../helpers/manual/pages.ts';
import { helmPath } from '../../support/applications/charts.ts';
import { type Pebble, startPebble } from '../../support/applications/pebble.ts';
import { addressOf, CLUSTER_FILE, CONTROL_PLANES, mustRun } from '../../support/cli.ts';
import { giveToOperator } from '../../support/hosts/operator.ts';
import { rack } from '../../support/hosts/site.ts';
import { get, kubectl } from '../../support/kubectl.ts';
import { type CertManager, certManager } from '../../support/upstream/cert-manager.ts';
import { DEADLINE_MS } from '../../support/wait.ts';
import { openReader } from '../guide-reader.ts';
import { editFile, expectEmptyPlan, print, type Step, secondsSince } from '../step.ts';

const guide = page('docs/guides/https.md');
const NAME = 'web.example.test';
const PAGE = `https://${NAME}/hostname`;
const WORK = dirname(CLUSTER_FILE);
const HELM = join(WORK, 'helm');
const EXEMPT = ['spec', 'security', 'networkPolicy', 'exemptNamespaces'];

export const https: Step = {
  name: 'https',
  title: 'cert-manager gets a certificate by ACME, curl verifies it at the gateway, and up keeps the listener',
  run: async () => {
    const built = await certManager();
    await Promise.all([removeCertificate(), ...CONTROL_PLANES.map((name) => loadImages(name, built))]);
    const gateway = await inTraefik('get', 'service/traefik', '-o=jsonpath={.status.loadBalancer.ingress[0].ip}');
    const { directory, follow, run } = await openReader({ 'https://web.example.com/': PAGE, 'web.example.com': NAME });
    const pebble = await startPebble(directory, addressOf(1), `${gateway} ${NAME}\n`);
    onTestFinished(pebble.stop);
    await writeFile(join(directory, 'root.crt'), pebble.root);
    await appendFile(join(directory, '.curlrc'), `cacert = root.crt\nresolve = "${NAME}:443:${gateway}"\n`);
    try {
      await install(built, pebble, gateway);
      const startMs = Date.now();
      await follow(section(guide, 'Get a certificate'));
      print(`the certificate was issued after ${secondsSince(startMs)}`);
      expect(await pebble.log()).toContain(`http://${NAME}:80/.well-known/acme-challenge/`);
      await follow(section(guide, 'Add a listener'));
      print('curl has verified it at the gateway');
    } catch (error) {
      await printEvidence(pebble);
      throw error;
    }
    const listeners = await readListeners();
    await expectEmptyPlan();
    await uninstall();
    expect(await readListeners()).toEqual(listeners);
    expect(await run(`curl ${PAGE}`)).toMatch(/^web-/);
    await removeCertificate();
  },
};

const inTraefik = (...args: readonly string[]): Promise<string> => kubectl(['-n', 'traefik', ...args]);
const up = (): Promise<unknown> => mustRun(['up', '--yes', '-f', CLUSTER_FILE], { env: { QUORATE_HELM: HELM } });

async function loadImages(machine: string, { archive, reference, aliases }: CertManager): Promise<void> {
  const [ctx, host] = [silentContext(), rack.console(machine)];
  await host.exec(ctx, IMPORT, { stdin: { file: archive }, timeoutMs: DEADLINE_MS });
  await host.exec(ctx, ['ctr', '-n', 'k8s.io', 'images', 'tag', '--local', '--force', reference, ...aliases]);
}

/** The guide's YAML with a local chart, and with what its table adds. */
async function install({ chart, version }: CertManager, pebble: Pebble, gateway: string): Promise<void> {
  const [issuer, cluster] = yamlBlocks(section(guide, 'Install cert-manager')).map((block) => block.toJS());
  Object.assign(issuer.spec.acme, { server: pebble.url, caBundle: btoa(pebble.certificate) });
  await writeFile(join(WORK, 'issuer.yaml'), JSON.stringify(issuer));
  const [{ repository: _repository, version: documented, ...entry }, ...others] = cluster.spec.addons;
  expect(documented).toBe(version);
  const values = { ...entry.values, hostAliases: [{ ip: gateway, hostnames: [NAME] }] };
  await editFile((document) => {
    document.setIn(['spec', 'addons'], [{ ...entry, chart: './cert-manager', values }, ...others]);
    document.setIn(EXEMPT, ['cert-manager']);
  });
  await cp(chart, join(WORK, 'cert-manager'), { recursive: true });
  await copyFile(await helmPath(), HELM);
  await giveToOperator(WORK);
  await up();
}

async function uninstall(): Promise<void> {
  await editFile((document) => document.setIn(['spec', 'addons'], []));
  await up();
}

async function readListeners(): Promise<readonly { readonly name: string }[]> {
  return (await get<{ spec: { listeners: { name: string }[] } }>('-n', 'traefik', 'gateway/traefik')).spec.listeners;
}

/** Also what a failed run has left: a new pebble has another CA, and knows no account. */
async function removeCertificate(): Promise<void> {
  if ((await kubectl(['get', 'crd/certificates.cert-manager.io', '--ignore-not-found'])) === '') return;
  const listeners = (await readListeners()).filter(({ name }) => name !== 'web');
  await inTraefik('patch', 'gateway/traefik', '--type=merge', '-p', JSON.stringify({ spec: { listeners } }));
  await inTraefik('delete', '--ignore-not-found', 'certificate/web', 'secret/web-tls', 'clusterissuer/acme');
}

async function printEvidence(pebble: Pebble): Promise<void> {
  const commands = [
    '-n traefik describe clusterissuers,certificaterequests,orders,challenges,httproutes,gateways',
    '-n cert-manager logs -l app.kubernetes.io/instance=cert-manager --prefix --tail=40',
    '-n traefik logs deployment/traefik --tail=20',
  ];
  for (const command of commands) print(await kubectl(command.split(' ')).catch(String));
  print(await pebble.log());
}
