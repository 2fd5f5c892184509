import { execFile } from 'node:child_process';
import { chmod, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import {
  endpointStatusArgv,
  lacksEtcdctl,
  parseJson,
  queryAnyMember,
  toHex,
} from '../../../../src/cluster/etcd/etcdctl.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { QuorateError } from '../../../../src/core/errors.ts';
import { unread } from '../../../../src/core/reading.ts';
import type { Machine } from '../../../../src/machines/machine.ts';

describe('etcdctl output', () => {
  it('keeps 64-bit member ids exact', () => {
    const parsed = parseJson<{ header: { member_id: string }; small: number }>(
      '{"header":{"member_id":16133286563316302127},"small":12}',
    );
    expect(parsed).toEqual({ header: { member_id: '16133286563316302127' }, small: 12 });
    expect(toHex(parsed.header.member_id)).toBe('dfe4f2a6ca0d012f');
  });

  it('leaves digits inside strings alone', () => {
    expect(parseJson('{"name":"1613328656331630212","list":[16133286563316302127,1]}')).toEqual({
      name: '1613328656331630212',
      list: ['16133286563316302127', 1],
    });
  });
});

describe('the status of members', () => {
  it('is asked of those whose machine takes a connection, in one go, and not at all when there are none', async () => {
    const bin = await mkdtemp(join(tmpdir(), 'quorate-etcdctl-'));
    await writeFile(join(bin, 'etcdctl'), '#!/bin/sh\necho "$@"\n');
    await chmod(join(bin, 'etcdctl'), 0o755);
    const server = createServer().listen(0, '127.0.0.1');
    await new Promise((resolve) => server.once('listening', resolve));
    const there = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
    // Nobody listens on port 1 (tcpmux).
    const gone = 'https://127.0.0.1:1';
    const ask = async (...urls: readonly string[]) => {
      const [program = '', ...args] = endpointStatusArgv(urls);
      const env = { ...process.env, PATH: `${bin}:${process.env.PATH}` };
      return (await promisify(execFile)(program, args, { env })).stdout;
    };
    try {
      expect(await ask(gone, there)).toContain(`--endpoints=${there} endpoint status -w json\n`);
      expect(await ask(gone)).toBe('');
      expect(await ask()).toBe('');
    } finally {
      server.close();
      await rm(bin, { recursive: true, force: true });
    }
  });
});

it.each([
  [[127, 127], true],
  [[127, 1], false],
  [[], false],
])('with the exit codes %j, etcdctl is missing: %s', async (codes, isMissing) => {
  const machines = codes.map((code) => ({ name: String(code) }) as Machine);
  const ask = ({ name }: Machine) =>
    Promise.reject(new QuorateError('COMMAND_FAILED', 'no', { data: { exitCode: Number(name) } }));
  const reading = await queryAnyMember(silentContext(), machines, ask).catch(unread);
  expect(reading.unread.code).toBe('ETCD_UNAVAILABLE');
  expect(lacksEtcdctl(reading)).toBe(isMissing);
});
