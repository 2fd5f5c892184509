// The replica on port 443 and a DNS server for it. Ends with its standard input. Usage: serve.ts DIR DNS_SERVER
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { startNameServer, startTlsServer } from '../../helpers/artifacts/downloads.ts';
import { HOSTS, type Routes, replicaListener } from '../../helpers/replica/server.ts';

const [dir = '', dnsServer] = process.argv.slice(2);
const routes: Routes = new Map(JSON.parse(readFileSync(join(dir, 'routes.json'), 'utf8')));
await startTlsServer(HOSTS, dir, replicaListener(routes), 443);
await startNameServer(false, dnsServer, 53);
process.stdin.on('end', () => process.exit(0)).resume();
process.stdout.write('ready\n');
