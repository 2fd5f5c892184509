import { execFileSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { countPrefixesArgv, parseCounts } from '../../../../src/cluster/etcd/raw-prefixes.ts';
import { type StoredKey, writeEtcdctl } from '../../../helpers/machines/etcdctl.ts';
import { useDirectory } from '../../../helpers/system/directory.ts';

const directory = useDirectory();

function count(keys: readonly StoredKey[], breaksAt?: string) {
  const [program = '', ...args] = countPrefixesArgv([writeEtcdctl(directory, keys, breaksAt)], '/registry/secrets/');
  return parseCounts(execFileSync(program, args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] }));
}

const NEW = 'k8s:enc:secretbox:v1:key2:';

describe('the prefixes of etcd values', () => {
  it('is counted by provider and key; what only contains such a word is plain', () => {
    const found = count([
      { key: '/registry/secrets', value: 'outside' },
      { key: '/registry/secrets/a/four', value: `k8s\\x00\\n\\r\\x02v1 ${NEW}` },
      { key: '/registry/secrets/a/one', value: `${NEW}\\x01\\"secret` },
      { key: '/registry/secrets/a/three', value: 'k8s:enc:aescbc:v1:old:x' },
      { key: '/registry/secrets/a/two', value: `${NEW}more` },
      { key: '/registry/secretstores/a', value: 'outside' },
    ]);
    expect(Object.fromEntries(found ?? [])).toEqual({ [NEW]: 2, 'k8s:enc:aescbc:v1:old:': 1, plain: 1 });
  });

  it('covers every page', () => {
    const keys = Array.from({ length: 250 }, (_, i) => ({ key: `/registry/secrets/a/${1000 + i}`, value: `${NEW}x` }));
    expect([...(count(keys) ?? [])]).toEqual([[NEW, 250]]);
  });

  it('is not known when etcd did not answer to the end', () => {
    const keys = [{ key: '/registry/secrets/a/one', value: NEW }];
    expect(count(keys, '/registry/secrets/a/one')).toBeUndefined();
  });

  it('is nothing where there is nothing', () => {
    expect(count([])?.size).toBe(0);
  });
});
