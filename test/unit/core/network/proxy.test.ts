import { describe, expect, it } from 'vitest';
import { lowerCaseProxies, proxyFor, proxyPasswords, withoutProxy } from '../../../../src/core/network/proxy.ts';

const PROXY = 'http://proxy.corp:3128';

describe('the proxy for a URL', () => {
  it('is chosen by its scheme, in upper or lower case, with or without http://', () => {
    const env = { HTTPS_PROXY: PROXY, http_proxy: 'plain.corp:8080' };
    expect(proxyFor(new URL('https://dl.k8s.io/release'), env)?.host).toBe('proxy.corp:3128');
    expect(proxyFor(new URL('http://packages.example.org/'), env)?.href).toBe('http://plain.corp:8080/');
    expect(proxyFor(new URL('https://dl.k8s.io/release'), { HTTP_PROXY: PROXY })).toBeUndefined();
    expect(proxyFor(new URL('https://dl.k8s.io/release'), { HTTPS_PROXY: '' })).toBeUndefined();
  });

  it('is none for this host itself', () => {
    for (const host of ['localhost', '127.0.0.1', '127.3.2.1', '[::1]'])
      expect(proxyFor(new URL(`https://${host}:5000/v2/`), { HTTPS_PROXY: PROXY })).toBeUndefined();
  });

  it.each([
    ['*', 'https://ghcr.io', true],
    ['k8s.io', 'https://k8s.io', true],
    ['k8s.io', 'https://dl.K8S.io', true],
    ['k8s.io', 'https://notk8s.io', false],
    ['.k8s.io', 'https://dl.k8s.io', true],
    ['.k8s.io', 'https://k8s.io', false],
    ['*.k8s.io', 'https://dl.k8s.io', true],
    ['ghcr.io:443', 'https://ghcr.io', true],
    ['ghcr.io:5000', 'https://ghcr.io', false],
    ['a.example, ghcr.io ,', 'https://ghcr.io', true],
    ['10.87.0.0/16', 'https://10.87.0.10:6443', true],
    ['10.87.0.0/16', 'https://10.88.0.10:6443', false],
    ['10.87.0.0/99', 'https://10.87.0.10:6443', false],
    ['10.87.0.10', 'https://10.87.0.10:6443', true],
    ['10.87.0.10:6443', 'https://10.87.0.10:6443', true],
    ['10.87.0.10:443', 'https://10.87.0.10:6443', false],
    ['fd00::/8', 'https://[fd00::10]:6443', true],
    ['[fd00::10]:6443', 'https://[fd00::10]:6443', true],
    ['fd00::10', 'https://[fd00::10]:6443', true],
    ['', 'https://ghcr.io', false],
  ])('NO_PROXY=%s: %s is direct: %s', (exceptions, url, isDirect) => {
    expect(proxyFor(new URL(url), { HTTPS_PROXY: PROXY, no_proxy: exceptions }) === undefined).toBe(isDirect);
  });

  it('is refused without showing its password', () => {
    const env = { HTTPS_PROXY: 'socks5://me:hunter2@proxy.corp:1080' };
    expect(() => proxyFor(new URL('https://ghcr.io'), env)).toThrow(
      new Error('HTTPS_PROXY is not an http:// or https:// address'),
    );
  });
});

describe('passwords of proxies', () => {
  it('are found in encoded and decoded form', () => {
    const env = {
      https_proxy: 'http://me:hunter%402@proxy.corp:3128',
      HTTP_PROXY: 'me:swordfish@proxy.corp',
      GOPROXY: 'https://bot:t0ken@go.corp/api|https://mirror.corp,direct',
    };
    expect(proxyPasswords(env)).toEqual(['swordfish', 'swordfish', 'hunter%402', 'hunter@2', 't0ken', 't0ken']);
    expect(proxyPasswords({ HTTPS_PROXY: PROXY })).toEqual([]);
    expect(proxyPasswords({ HTTPS_PROXY: 'me:100%@proxy.corp' })).toEqual(['100%', '100%']);
  });
});

describe('the settings for other programs', () => {
  it('are in lower case for apt', () => {
    expect(lowerCaseProxies({ HTTP_PROXY: PROXY, no_proxy: 'a.example' })).toEqual({
      http_proxy: PROXY,
      no_proxy: 'a.example',
    });
  });

  it('keep the hosts of a cluster off the proxy', () => {
    expect(withoutProxy(['10.87.0.10'], { no_proxy: 'a.example' })).toEqual({ NO_PROXY: 'a.example,10.87.0.10' });
    expect(withoutProxy(['10.87.0.10'], {})).toEqual({ NO_PROXY: '10.87.0.10' });
  });
});
