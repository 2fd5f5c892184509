import { describe, expect, it } from 'vitest';
import { parseWriteRevision, readRegister, writeRequest } from '../../../../src/drills/probes/api.ts';
import {
  parsePutResponse,
  parseRangeResponse,
  putRequest,
  rangeRequest,
  readLeadership,
  readMembers,
} from '../../../../src/drills/probes/etcd.ts';
import { parseResponse, serializeRequest } from '../../../../src/drills/probes/http1.ts';
import { readAddressLine, readServerLine } from '../../../../src/drills/probes/states.ts';

describe('etcd responses', () => {
  const header = {
    cluster_id: '7515555232407553033',
    member_id: '7926729609958142837',
    revision: '2781',
    raft_term: '2',
  };

  it('are written and read in base64', () => {
    expect(JSON.parse(putRequest('a', 'ü').body ?? '')).toEqual({ key: 'YQ==', value: 'w7w=' });
    expect(JSON.parse(rangeRequest('a').body ?? '')).toEqual({ key: 'YQ==' });
    expect(parsePutResponse(JSON.stringify({ header }))).toEqual({ revision: 2781 });
    const kvs = [{ key: 'YQ==', value: 'w7w=', mod_revision: '2700' }];
    expect(parseRangeResponse(JSON.stringify({ header, kvs, count: '1' }))).toEqual({ value: 'ü', revision: 2700 });
    expect(parseRangeResponse(JSON.stringify({ header }))).toEqual({ value: null });
  });

  it('are refused if invalid, not taken for an absent key', () => {
    expect(() => parseRangeResponse('{"code":14,"message":"etcdserver: no leader"}')).toThrow();
    expect(() => parsePutResponse('{}')).toThrow();
  });

  it('name leader and members by ids that no number can hold', () => {
    const known = '{"leader":"10634263647974453217","raftTerm":"7"}';
    expect(readLeadership(known)).toEqual({ leader: '93947e71f15defe1', term: 7 });
    expect(readLeadership('{"leader":"0"}')).toEqual({ leader: '', term: undefined });
    expect(readLeadership('{}')).toEqual({ leader: '', term: undefined });
    expect(readMembers('{"members":[{"ID":"10634263647974453217","name":"cp2"}]}')).toEqual({
      '93947e71f15defe1': 'cp2',
    });
  });
});

describe('registers of the API', () => {
  const body = (data?: object) => JSON.stringify({ metadata: { name: 'r1', resourceVersion: '17' }, data });

  it('have a value and a revision', () => {
    expect(readRegister(body({ value: 'v' }))).toEqual({ value: 'v', revision: 17 });
    expect(readRegister(body())).toEqual({ value: null, revision: 17 });
    expect(parseWriteRevision(body({ value: 'v' }))).toEqual({ revision: 17 });
    expect(writeRequest('r1', 'v')).toMatchObject({ method: 'PATCH', body: '{"data":{"value":"v"}}' });
  });

  it('are not read from anything else', () => {
    expect(() => readRegister('{"kind":"Status","metadata":{}}')).toThrow();
    expect(() => parseWriteRevision('ok')).toThrow();
  });
});

describe('HTTP', () => {
  const parse = (text: string, hasEnded = false) => parseResponse(Buffer.from(text), hasEnded);

  it('is parsed only once a response is complete', () => {
    const whole = 'HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nab';
    for (let length = 0; length < whole.length; length += 1) expect(parse(whole.slice(0, length))).toBeUndefined();
    expect(parse(whole)).toEqual({ status: 200, body: 'ab', isKept: true });
    const chunked = 'HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nab\r\n0\r\n\r\n';
    for (let length = 0; length < chunked.length; length += 1) expect(parse(chunked.slice(0, length))).toBeUndefined();
    expect(parse(chunked)?.body).toBe('ab');
  });

  it('ends a response without a length when the connection closes', () => {
    expect(parse('HTTP/1.0 200 OK\r\n\r\nab')).toBeUndefined();
    expect(parse('HTTP/1.0 200 OK\r\n\r\nab', true)).toEqual({ status: 200, body: 'ab', isKept: false });
    expect(parse('HTTP/1.1 204 No Content\r\n\r\n')).toEqual({ status: 204, body: '', isKept: true });
  });

  it('is written with the length of its body in bytes', () => {
    const text = serializeRequest({ method: 'PATCH', path: '/x', body: 'ü', contentType: 'text/plain' }, 'host');
    expect(text).toMatch(/^PATCH \/x HTTP\/1\.1\r\nhost: host\r\n/);
    expect(text).toContain('content-length: 2\r\n');
    expect(text.endsWith('\r\n\r\nü')).toBe(true);
  });
});

describe('parsing command output', () => {
  const line = '2: host0    inet 10.89.0.10/32 scope global host0\\       valid_lft forever preferred_lft forever';

  it('reads an address line', () => {
    expect(readAddressLine(line, '10.89.0.10')).toBe(true);
    expect(readAddressLine(`Deleted ${line}`, '10.89.0.10')).toBe(false);
    expect(readAddressLine(line, '10.89.0.1')).toBeUndefined();
    expect(readAddressLine('listed', '10.89.0.10')).toBeUndefined();
  });

  it.each([
    ['3 kube-apiserver 1 cp1 10.89.0.11 2 0 1 1 804 15 3 3 6 0 0 0 - 6443 - 0 0 - - 0', { server: 'cp1', isUp: true }],
    ['3 kube-apiserver 2 cp2 10.89.0.12 0 0 1 1 2 8 2 0 6 0 0 0 - 6443 - 0 0 - - 0', { server: 'cp2', isUp: false }],
    ['4 other 1 cp1 10.89.0.11 2 0 1 1 804 15', undefined],
    ['# be_id be_name srv_id srv_name srv_addr srv_op_state', undefined],
    ['> 1', undefined],
    ['', undefined],
  ])('reads a server line: %s', (text, expected) => {
    expect(readServerLine(text)).toEqual(expected);
  });
});
