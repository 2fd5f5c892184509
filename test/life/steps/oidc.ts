// Follows the guides to OIDC with the real kubelogin. curl is the browser.
import { readFile, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { page, section, shellLines, yamlBlocks } from '../../helpers/manual/pages.ts';
import { makeOidcProvider } from '../../support/applications/oidc.ts';
import { ADDRESSES, CONTROL_PLANES, onCluster } from '../../support/cli.ts';
import { kubelogin } from '../../support/upstream/kubelogin.ts';
import { until } from '../../support/wait.ts';
import { openReader } from '../guide-reader.ts';
import { editFile, type Step } from '../step.ts';

const settings = section(page('docs/guides/settings.md'), 'Sign in with an OIDC provider');
const access = section(page('docs/guides/access.md'), 'A kubeconfig for OIDC users');
const AUTHENTICATION = ['spec', 'apiServer', 'authentication'];
/** curl would prefer a CURL_CA_BUNDLE of this host. */
const BROWSER = '#!/bin/sh\nexec curl --cacert "$SSL_CERT_FILE" --location --output /dev/null "$1"\n';
const UNBIND = 'kubectl delete clusterrolebinding oidc-admins --ignore-not-found';
/** API servers read their file once a minute. */
const RELOAD = { everyMs: 3_000, deadlineMs: 180_000 };

export const oidc: Step = {
  name: 'oidc',
  title: "a user signs in with the guide's kubeconfig, and gets the permissions of her group",
  run: async () => {
    const provider = await makeOidcProvider();
    onTestFinished(() => void provider.close());
    await provider.listen();
    const { directory, follow, run } = await openReader({ 'https://login.example.com': provider.issuer });
    await symlink(await kubelogin(), join(directory, 'bin/kubectl-oidc_login'));
    await writeFile(join(directory, 'bin/xdg-open'), BROWSER, { mode: 0o755 });
    await writeFile(join(directory, 'provider.crt'), provider.ca);
    await run(`HOME=$PWD SSL_CERT_FILE=$PWD/provider.crt; ${UNBIND}`);

    const authentication = yamlBlocks(settings)[0]?.toJS().apiServer.authentication;
    Object.assign(authentication.jwt[0].issuer, { url: provider.issuer, certificateAuthority: provider.ca });
    await editFile((document) => document.setIn(AUTHENTICATION, authentication));
    await onCluster('up', '--yes');
    const probe = `kubectl --kubeconfig=/dev/null --insecure-skip-tls-verify --token=${provider.tokenFor('probe@example.com')}`;
    for (const name of CONTROL_PLANES) {
      const whoAmI = `${probe} --server=https://${ADDRESSES[name]}:6443 auth whoami`;
      await until(`the API server of ${name} trusts the provider`, () => run(whoAmI), RELOAD);
    }

    expect(await follow(access)).toMatch(/oidc:alice@example\.com.*oidc:admins/s);
    expect(await readFile(join(directory, 'oidc.conf'), 'utf8')).not.toContain('client-key');
    const listNodes = () => run('kubectl --kubeconfig oidc.conf get nodes');
    await expect(listNodes()).rejects.toThrow('Forbidden');
    await run(shellLines(settings).join('\n'));
    expect(await until('the role binding is in force', listNodes, RELOAD)).toContain('cp1');

    await run(UNBIND);
    await editFile((document) => document.deleteIn(AUTHENTICATION));
    await onCluster('up', '--yes');
  },
};
