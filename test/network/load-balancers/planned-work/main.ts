// Stops an API server as quorate does, and transfers etcd's leadership. Prints what the clients got, as JSON.
import { once } from 'node:events';
import { send } from '../../../../bench/api.ts';
import { clientOf, drain, PLANES, startApiServer, startEtcdAndHaproxy, transferLeadership } from './servers.ts';
import { CONFIG_MAPS, whileWriting } from './writers.ts';

const TRANSFERS = 10;
const [first, second] = PLANES;

startEtcdAndHaproxy();
const server = await startApiServer(first);
const clients = Array.from({ length: 8 }, () => clientOf('reused'));
// Their connections end at the only API server.
await whileWriting(clients, 0, Promise.resolve());
await startApiServer(second);

await drain(first);
const exit = once(server, 'exit');
server.kill('SIGTERM');
const [kept, fresh] = await Promise.all([whileWriting(clients, 0, exit), whileWriting([clientOf('new')], 0, exit)]);

const transferAll = async () => {
  for (let count = 0; count < TRANSFERS; count++) await transferLeadership();
};
const transfers = await whileWriting(clients, 50, transferAll());

const { items } = JSON.parse(await send(clientOf('new'), { method: 'GET', path: CONFIG_MAPS }));
const stored = items.map(({ metadata }: { metadata: { name: string } }) => metadata.name);
process.stdout.write(JSON.stringify({ kept, fresh, transfers, stored }), () => process.exit());
