// Redfish, Proxmox and a libvirt host on loopback, as far as their fence agents use them. Each ends with the test.
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';
import { createCa } from '../../../src/pki/certificate.ts';
import { BMC_PASSWORD, type Chassis } from './bmc.ts';

/** With a self-signed certificate. `respond` returns undefined for wrong credentials. Returns the port. */
async function serveJson(respond: (request: IncomingMessage, body: string) => Promise<unknown>): Promise<number> {
  const { certificate: cert, privateKey: key } = await createCa('device', Date.now());
  const server = createServer({ cert, key }, async (request, response) => {
    const body = await respond(request, await text(request));
    response.writeHead(body === undefined ? 401 : 200).end(JSON.stringify(body));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return (server.address() as AddressInfo).port;
}

export function startRedfish(chassis: Chassis): Promise<number> {
  return serveJson(async ({ url, headers }, body) => {
    if (headers.authorization !== `Basic ${btoa(`admin:${BMC_PASSWORD}`)}`) return undefined;
    if (url === '/redfish/v1') return { Systems: { '@odata.id': '/systems' } };
    if (url === '/systems') return { Members: [{ '@odata.id': '/systems/1' }] };
    if (url === '/reset') await chassis.set(JSON.parse(body).ResetType !== 'ForceOff');
    return {
      PowerState: (await chassis.isOn()) ? 'On' : 'Off',
      Actions: { '#ComputerSystem.Reset': { target: '/reset' } },
    };
  });
}

/** The VM is on the second of two hypervisors. */
export function startProxmox(chassis: Chassis, id: string): Promise<number> {
  const status = `/api2/json/nodes/pve2/qemu/${id}/status`;
  return serveJson(async ({ url, headers }, body) => {
    const login = new URLSearchParams(body);
    if (login.get('username') === 'root@pam' && login.get('password') === BMC_PASSWORD)
      return { data: { ticket: 'ticket', CSRFPreventionToken: 'token' } };
    if (!headers.cookie?.includes('PVEAuthCookie=ticket')) return undefined;
    if (url === '/api2/json/nodes') return { data: [{ node: 'pve1' }, { node: 'pve2' }] };
    if (url === `${status}/current`) return { data: { status: (await chassis.isOn()) ? 'running' : 'stopped' } };
    if (url === `${status}/start` || url === `${status}/stop`) await chassis.set(url.endsWith('start'));
    return { data: null };
  });
}

/** The arguments are those of fence_virsh: USER@HOST -i KEY -p PORT -t COMMAND. Debian's ssh passes the locale on. */
const SSH = `#!/bin/sh
[ -f "$3" ] || exit 255
PATH=$(dirname "$0"):$PATH HISTFILE= exec sh -c "$7"
`;
const virsh = (domain: string) => `#!/bin/sh
state=$(dirname "$0")/domain
case "$*" in
  'domstate ${domain}') if [ "$LC_ALL" = C ]; then cat "$state"; else echo laufend; fi ;;
  'destroy ${domain}') echo 'shut off' > "$state" ;;
  'start ${domain}') echo running > "$state" ;;
  *) echo 'error: failed to get domain' ;;
esac
`;

/** A stand-in for ssh, because the real one would add a key to the user's known_hosts. */
export function makeLibvirtHost(directory: string, domain: string): { sshPath: string; isOn(): Promise<boolean> } {
  for (const [name, content] of Object.entries({ 'ssh-to-libvirt': SSH, virsh: virsh(domain), domain: 'running\n' }))
    writeFileSync(join(directory, name), content, { mode: 0o700 });
  return {
    sshPath: join(directory, 'ssh-to-libvirt'),
    isOn: async () => readFileSync(join(directory, 'domain'), 'utf8') === 'running\n',
  };
}
