import { execFileSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { filesOf } from '../../../../src/node/component.ts';
import { containerd } from '../../../../src/node/containerd/containerd.ts';
import { envAssignments, proxyVariables } from '../../../../src/node/containerd/proxy.ts';
import { backup } from '../../../../src/node/jobs/backup.ts';
import type { ProxySpec } from '../../../../src/spec/types.ts';
import { makeMachine, makeSpec } from '../../../helpers/spec/spec.ts';
import { nodeInput } from '../../../helpers/system/files.ts';
import { fileOf, filesOn, makeFacts } from '../helpers.ts';

const URL_WITH_PASSWORD = "http://ops:p%40ss$1'x@proxy.example.com:3128".replace("'", '');
const PROXY: ProxySpec = { http: 'http://proxy:3128', https: URL_WITH_PASSWORD, noProxy: ['.example.com'] };
const spec = makeSpec({ overrides: { proxy: PROXY } });
const [cp1 = expect.fail()] = spec.machines;
const PATH = '/etc/quorate/proxy.env';

describe('proxies of machines', () => {
  it('leave the cluster itself out', () => {
    expect(proxyVariables(spec)?.NO_PROXY).toBe(
      'localhost,127.0.0.0/8,10.42.0.0/16,10.43.0.0/16,10.88.0.0/24,.svc,.cluster.local,.example.com',
    );
    const endpoint = { host: 'api.example.net', port: 6443, authority: 'api.example.net:6443', url: '' };
    const more = makeMachine({ name: 'w9', role: 'worker', address: '192.0.2.9' });
    const wide = makeSpec({ overrides: { proxy: {}, endpoint, machines: [...spec.machines, more] } });
    expect(proxyVariables(wide)?.NO_PROXY).toContain(',10.88.0.0/24,192.0.2.0/24,api.example.net,.svc,');
    expect(proxyVariables(makeSpec())).toBeUndefined();
  });

  it('are the same for a shell, whatever the password is', () => {
    const script = `${envAssignments(proxyVariables(spec) ?? {})}printf %s "$HTTPS_PROXY"`;
    expect(execFileSync('sh', ['-c', script], { encoding: 'utf8' })).toBe(URL_WITH_PASSWORD);
  });

  it('restart containerd, which reads them from a file that only root may read', () => {
    const files = filesOn(spec, cp1, containerd);
    const found = files.find(({ path }) => path === PATH);
    expect(found).toMatchObject({ mode: 0o600, restarts: 'containerd.service' });
    expect(fileOf(files, '/etc/systemd/system/containerd.service')).toContain(`EnvironmentFile=-${PATH}\n`);
    expect(filesOn(makeSpec(), cp1, containerd).some(({ path }) => path === PATH)).toBe(false);
  });

  it('are overwritten where cluster.yaml has dropped them', () => {
    const facts = makeFacts({ files: { [PATH]: { sha256: '', mode: 0o600, mtimeMs: 0 } } });
    const files = filesOf(containerd, nodeInput(makeSpec(), cp1, facts));
    expect(fileOf(files, PATH)).toBe('# cluster.yaml has no proxy.\n');
  });

  it('make the copy of cluster.yaml private if they have a password', () => {
    const modeOf = (proxy: ProxySpec) =>
      filesOn(makeSpec({ overrides: { proxy } }), cp1, backup).find(({ path }) => path === '/etc/quorate/cluster.yaml')
        ?.mode;
    expect(modeOf(PROXY)).toBe(0o600);
    expect(modeOf({ http: 'http://proxy:3128' })).toBe(0o644);
  });
});
