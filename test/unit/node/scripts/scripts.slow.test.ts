// The shell scripts that machines run, run here against a directory and stand-ins for kubectl and etcdctl.
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, existsSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import writeConflist from '../../../../src/node/addons/flannel/write-cni-conflist.sh';
import { machineList } from '../../../../src/node/control-plane/approval.ts';
import approveScript from '../../../../src/node/control-plane/approve-kubelet-serving-certificates.sh';
import profile from '../../../../src/node/host/profile.sh';
import checkHaproxy from '../../../../src/node/load-balancers/check-haproxy.sh';
import checkNginx from '../../../../src/node/load-balancers/check-nginx.sh';
import awaitFlannel from '../../../../src/node/network/await-flannel.sh';
import { HAPROXY_STATS_SOCKET, MACHINES_PATH } from '../../../../src/node/paths.ts';
import { renderScript } from '../../../../src/node/scripts/script.ts';
import { hasProgram } from '../../../helpers/machines/programs.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { useDirectory } from '../../../helpers/system/directory.ts';

/** The script with other time limits, seconds: what must answer has a minute for it here. */
const limited = (script: string, seconds = 60) => script.replaceAll('0.8', String(seconds));

const CHECK_HAPROXY = renderScript(checkHaproxy, { MACHINE: 'cp1' });
const CHECK_NGINX = renderScript(checkNginx, { STUB_PORT: 6444, STUB_ANSWER: 'nginx answers' });

const dir = useDirectory();

function program(name: string, text: string): void {
  writeFileSync(join(dir, name), text);
  chmodSync(join(dir, name), 0o755);
}

function run(script: string, env: NodeJS.ProcessEnv = {}) {
  const path = join(dir, 'script');
  writeFileSync(path, script);
  const { status, stdout, stderr } = spawnSync('sh', [path], {
    encoding: 'utf8',
    env: { PATH: `${dir}:${process.env.PATH}`, ...env },
  });
  return { status, stdout, stderr };
}

describe('write-cni-conflist', () => {
  const target = () => join(dir, 'net.d/10-flannel.conflist');
  const script = () =>
    renderScript(writeConflist, { WRITTEN_DIR: join(dir, 'written') })
      .replaceAll('/etc/cni/net.d', join(dir, 'net.d'))
      .replaceAll('/run/flannel', dir);
  const lease = (subnet: string, mtu = '1450') =>
    writeFileSync(
      join(dir, 'subnet.env'),
      `FLANNEL_NETWORK=10.42.0.0/16\nFLANNEL_SUBNET=${subnet}\nFLANNEL_MTU=${mtu}\n`,
    );

  it('turns a lease into a configuration, and leaves it alone the second time', () => {
    lease('10.42.3.1/24');
    expect(run(script())).toMatchObject({ status: 0, stdout: expect.stringContaining('10.42.3.0/24') });
    expect(JSON.parse(readFileSync(target(), 'utf8'))).toMatchObject({
      plugins: [
        { type: 'ptp', mtu: 1450, ipam: { type: 'host-local', ranges: [[{ subnet: '10.42.3.0/24' }]] } },
        { type: 'portmap', backend: 'nftables' },
      ],
    });
    expect(run(script())).toMatchObject({ status: 0, stdout: '' });
    expect(existsSync(`${target()}.new`)).toBe(false);
  });

  it('lets only root read it, also one that others could read before', () => {
    lease('10.42.3.1/24');
    run(script());
    expect(statSync(target()).mode).toBe(0o100600);
    chmodSync(target(), 0o644);
    run(script());
    expect(statSync(target()).mode).toBe(0o100600);
  });

  it('gives pods a plugin that waits while there is no lease, and ptp afterwards', () => {
    expect(run(script())).toMatchObject({ status: 0, stdout: '' });
    const waiting = JSON.parse(readFileSync(target(), 'utf8'));
    expect(waiting.plugins[0]).toMatchObject({ type: 'await-flannel' });
    program('ptp', '#!/bin/sh\nexec cat\n');
    writeFileSync(join(dir, 'conf.json'), JSON.stringify(waiting.plugins[0]));
    const plugin = renderScript(awaitFlannel).replaceAll('/run/flannel', dir);
    const ask = (command: string) =>
      run(`CNI_COMMAND=${command} sh ${join(dir, 'await-flannel')} < ${join(dir, 'conf.json')}`);
    program('await-flannel', plugin);
    expect(ask('DEL')).toMatchObject({ status: 0, stdout: '' });
    lease('10.42.3.1/24');
    expect(JSON.parse(ask('ADD').stdout)).toMatchObject({
      mtu: 1450,
      ipam: { ranges: [[{ subnet: '10.42.3.0/24' }]] },
    });
    run(script());
    expect(JSON.parse(readFileSync(target(), 'utf8')).plugins[0]).toMatchObject({ type: 'ptp', mtu: 1450 });
    // A restart of the machine takes the lease away, not the configuration.
    rmSync(join(dir, 'subnet.env'));
    expect(run(script()).status).toBe(0);
    expect(JSON.parse(readFileSync(target(), 'utf8')).plugins[0]).toMatchObject({ type: 'ptp', mtu: 1450 });
  });

  it('handles a subnet that does not start at .0', () => {
    lease('10.42.3.129/25');
    run(script());
    expect(readFileSync(target(), 'utf8')).toContain('"subnet": "10.42.3.128/25"');
  });

  it.each([
    ['10.42.3.1/24', 'many'],
    ['nonsense', '1450'],
  ])('writes nothing from a damaged lease (%s, %s)', (subnet, mtu) => {
    lease(subnet, mtu);
    expect(run(script()).status).toBe(1);
    expect(existsSync(target())).toBe(false);
  });
});

describe.skipIf(!hasProgram('socat'))('check-haproxy (needs socat)', () => {
  const HEADER = '# pxname,svname,status,check_status,check_code,last_chk\n';
  const REST = 'kube-apiserver,FRONTEND,OPEN,,,\nkube-apiserver,BACKEND,DOWN,,,\nstats,cp9,UP,L7OK,200,\n';
  const SILENT = 'DOWN,L4TOUT,,Layer4 timeout';
  const NO_ROUTE = 'DOWN,L4CON,,Layer4 connection problem (No route to host)';
  const REFUSED = 'DOWN,L4CON,,Layer4 connection problem (Connection refused)';
  const NOT_READY = 'DOWN,L7STS,500,Layer7 wrong status';

  /**
   * The check of cp1 against a socket that answers as HAProxy does; `servers`: what it says about cp1, cp2, and so
   * on.
   */
  async function check(servers: readonly string[], answer = HEADER + REST): Promise<number | null> {
    const socket = join(dir, 'haproxy.sock');
    const lines = servers.map((server, at) => `kube-apiserver,cp${at + 1},${server}\n`).join('');
    const listener = createServer((client) => client.once('data', () => client.end(`${answer}${lines}\n`)));
    await once(listener.listen(socket), 'listening');
    const path = join(dir, 'check-haproxy');
    writeFileSync(path, limited(CHECK_HAPROXY).replace(HAPROXY_STATS_SOCKET, socket));
    const [code] = await once(spawn('sh', [path], { stdio: 'ignore' }), 'exit');
    listener.close();
    return code as number | null;
  }

  it.each<[string, number, readonly string[]]>([
    ['all is well', 0, ['UP,L7OK,200,', 'UP,L7OK,200,', 'UP,L7OK,200,']],
    ['one of the others is still there', 0, ['DOWN,L7TOUT,,', SILENT, 'UP 1/2,L7OK,200,']],
    ['the others are silent, and its own API server is well', 0, ['UP,L7OK,200,', SILENT, NO_ROUTE]],
    ['API servers are down everywhere, and say so', 0, [NOT_READY, REFUSED, NOT_READY]],
    ['it is cut off together with another one', 1, [NOT_READY, SILENT, NOT_READY]],
    ['there are no others', 0, [NOT_READY]],
    ['only its own API server is silent', 0, [SILENT, NOT_READY, REFUSED]],
    ['it has no route to the others', 1, [NOT_READY, NO_ROUTE, NO_ROUTE]],
    ['it is cut off', 1, [NOT_READY, SILENT, NO_ROUTE]],
  ])('%s: %i', async (_what, code, servers) => {
    expect(await check(servers)).toBe(code);
  });

  it("does not take a machine's name for the result of a check", async () => {
    expect(await check([NOT_READY], `${HEADER}kube-apiserver,router,${NOT_READY}\n`)).toBe(0);
  });

  it('fails when something else answers, or nobody', async () => {
    expect(await check([], 'Permission denied')).toBe(1);
    expect(run(CHECK_HAPROXY).status).toBe(1);
  });
});

describe.skipIf(!hasProgram('socat'))('check-nginx (needs socat)', () => {
  /** The check against a listener of Node's that does the same as NGINX's stub, or less. */
  async function check(listener?: (socket: Socket) => void, seconds?: number): Promise<number | null> {
    const server = createServer(listener).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const { port } = server.address() as AddressInfo;
    if (listener === undefined) server.close();
    const path = join(dir, 'check-nginx');
    writeFileSync(path, limited(CHECK_NGINX, seconds).replace('=6444', `=${port}`));
    const [code] = await once(spawn('sh', [path], { stdio: 'ignore' }), 'exit');
    server.close();
    return code as number | null;
  }

  it('succeeds while NGINX answers, and fails when it is dead, hangs, or is something else', async () => {
    expect(await check((socket) => socket.end('nginx answers\n'))).toBe(0);
    expect(await check()).not.toBe(0);
    expect(await check((socket) => socket.end('HTTP/1.1 400 Bad Request\n'))).not.toBe(0);
    expect(await check((socket) => socket.resume(), 0.1)).not.toBe(0);
  });

  it('gives up within the second that keepalived gives it', () => {
    const limits = [...CHECK_NGINX.matchAll(/(?:-t |-T |connect-timeout=)([\d.]+)/g)].map(([, at]) => Number(at));
    expect(limits).toHaveLength(3);
    expect(Math.max(...limits)).toBeLessThan(1);
  });
});

describe('etcdctl at the prompt', () => {
  const CERTIFICATES = '--cacert=/etc/kubernetes/pki/etcd/ca.crt';
  function etcdctl(line: string, env: NodeJS.ProcessEnv = {}): string[] {
    program('etcdctl', '#!/bin/sh\nprintf "%s\\n" "$@"\nenv | grep ^ETCDCTL_ | sort\n');
    return run(`${profile}\n${line}\n`, env).stdout.trim().split('\n');
  }

  it('needs no flags', () => {
    expect(etcdctl('ETCDCTL_API=3 etcdctl member list')).toEqual([
      '--key=/etc/kubernetes/pki/etcd/healthcheck-client.key',
      '--cert=/etc/kubernetes/pki/etcd/healthcheck-client.crt',
      CERTIFICATES,
      '--endpoints=https://127.0.0.1:2379',
      'member',
      'list',
    ]);
  });

  it('adds only what was not given', () => {
    const line = etcdctl('etcdctl member list --endpoints=https://10.0.1.20:2379 --cert a.crt --key=a.key');
    expect(line).toEqual([
      CERTIFICATES,
      'member',
      'list',
      '--endpoints=https://10.0.1.20:2379',
      '--cert',
      'a.crt',
      '--key=a.key',
    ]);
  });

  it('keeps what the environment says, but never beside the flag, which etcdctl refuses', () => {
    const env = { ETCDCTL_ENDPOINTS: 'https://10.0.1.20:2379' };
    expect(etcdctl('etcdctl endpoint health', env)).toContain('ETCDCTL_ENDPOINTS=https://10.0.1.20:2379');
    const given = etcdctl('etcdctl endpoint health --endpoints=https://10.0.1.21:2379', env);
    expect(given.filter((word) => word.includes('10.0.1.2'))).toEqual(['--endpoints=https://10.0.1.21:2379']);
  });
});

const tools = ['openssl', 'jq'].every((name) => hasProgram(name));
describe.skipIf(!tools)('approve-kubelet-serving-certificates (needs openssl and jq)', () => {
  interface Request {
    readonly name: string;
    readonly node: string;
    readonly subject?: string;
    readonly san?: string;
    readonly usages?: readonly string[];
    readonly groups?: readonly string[];
    readonly conditions?: readonly object[];
  }

  function toItem(request: Request): object {
    const { name, node, usages = ['digital signature', 'server auth'], groups = ['system:nodes'] } = request;
    const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-keyout', '/dev/null'];
    const san = request.san === '' ? [] : ['-addext', `subjectAltName=${request.san ?? `DNS:${node},IP:10.88.0.21`}`];
    const subject = request.subject ?? `/O=system:nodes/CN=system:node:${node}`;
    const pem = execFileSync('openssl', ['req', '-new', ...key, '-subj', subject, ...san], {
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    return {
      metadata: { name },
      spec: { username: `system:node:${node}`, groups, usages, request: pem.toString('base64') },
      status: request.conditions ? { conditions: request.conditions } : {},
    };
  }

  let cluster = makeSpec();

  function approve(...requests: Request[]): { approved: string[]; left: string; status: number | null } {
    writeFileSync(join(dir, 'list.json'), JSON.stringify({ items: requests.map(toItem) }));
    writeFileSync(join(dir, 'machines'), machineList(cluster));
    program(
      'kubectl',
      `#!/bin/sh\necho "$*" > ${dir}/calls\ncase $1 in get) cat ${dir}/list.json ;; *) printf '%s\\n' "$@" | grep '^.$' ;; esac\n`,
    );
    const { status, stdout, stderr } = run(renderScript(approveScript).replace(MACHINES_PATH, join(dir, 'machines')));
    return { approved: stdout.split('\n').filter(Boolean), left: stderr, status };
  }

  it('approves names and addresses that are the machine’s own', () => {
    const rsa = ['digital signature', 'key encipherment', 'server auth'];
    expect(
      approve({ name: 'a', node: 'w1' }, { name: 'b', node: 'w1', san: 'IP:10.88.0.21', usages: rsa }).approved,
    ).toEqual(['a', 'b']);
  });

  it.each<[string, Omit<Request, 'name'>]>([
    ['another machine’s address', { node: 'w1', san: 'DNS:w1,IP:10.88.0.11' }],
    ['another name', { node: 'w1', san: 'DNS:w1,DNS:kubernetes' }],
    ['a URI', { node: 'w1', san: 'DNS:w1,URI:https://10.88.0.21' }],
    ['an e-mail address', { node: 'w1', san: 'DNS:w1,email:w1@example.com' }],
    ['a name that only begins like its own', { node: 'w1', san: 'DNS:w10' }],
    ['no names', { node: 'w1', san: '' }],
    ['another node’s subject', { node: 'w1', subject: '/O=system:nodes/CN=system:node:cp1' }],
    ['a further organization', { node: 'w1', subject: '/O=system:nodes/O=system:masters/CN=system:node:w1' }],
    ['a stranger', { node: 'w9', san: 'DNS:w9' }],
    ['a client certificate', { node: 'w1', usages: ['digital signature', 'client auth', 'server auth'] }],
    ['no server certificate', { node: 'w1', usages: ['digital signature'] }],
    ['a requestor outside system:nodes', { node: 'w1', groups: ['system:authenticated'] }],
    ['what has been decided', { node: 'w1', conditions: [{ type: 'Denied' }] }],
  ])('leaves %s', (_what, request) => {
    expect(approve({ name: 'x', ...request }).approved).toEqual([]);
  });

  it('approves a public address only where a cloud controller manager adds it to nodes', () => {
    const request = { name: 'a', node: 'w1', san: 'DNS:w1,IP:10.88.0.21,IP:203.0.113.21' };
    const machines = makeSpec().machines.map((machine) => ({
      ...machine,
      ssh: { host: '203.0.113.21', user: 'a', port: 22 },
    }));
    cluster = makeSpec({ overrides: { machines } });
    expect(approve(request).approved).toEqual([]);
    cluster = makeSpec({ overrides: { machines, cloud: { provider: 'external' } } });
    expect(approve(request).approved).toEqual(['a']);
    cluster = makeSpec();
  });

  it.each([
    ['DNS:w1,IP:192.0.2.21', true],
    ['DNS:w1,IP:192.0.2.21,IP:10.88.0.21', false],
    ['DNS:w1,DNS:w1.example.com', false],
  ])('denies only a request for a former address, and leaves others to their approver: %s', (san, isDenied) => {
    approve({ name: 'x', node: 'w1', san });
    expect(readFileSync(join(dir, 'calls'), 'utf8').includes('certificate deny x')).toBe(isDenied);
  });

  it('says what it left and why', () => {
    const { left, status } = approve({ name: 'x', node: 'w1', san: 'DNS:w1,DNS:kubernetes' });
    expect(left).toBe('did not approve x of system:node:w1: names that are not its own: DNS:kubernetes\n');
    expect(status).toBe(0);
  });

  it('does nothing, successfully, when nothing waits', () => {
    expect(approve()).toMatchObject({ approved: [], left: '', status: 0 });
  });
});
