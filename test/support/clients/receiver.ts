// Somebody who is told: a webhook for Alertmanager, at this host's address in the cluster's network.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { addressOf } from '../cli.ts';

/** The host in the network of the local machines: where their gateway is. */
const HOST = addressOf(1);

/** Told by Alertmanager: `firing EtcdQuorumLost`, `resolved EtcdQuorumLost`. */
export interface Receiver {
  readonly url: string;
  readonly told: readonly string[];
  close(): void;
}

interface Notification {
  readonly alerts: readonly { readonly status: string; readonly labels: Readonly<Record<string, string>> }[];
}

/** Listens on a free port. */
export async function startReceiver(): Promise<Receiver> {
  const told: string[] = [];
  const server = createServer(async (request, response) => {
    const { alerts } = JSON.parse(await text(request)) as Notification;
    told.push(...alerts.map(({ status, labels }) => `${status} ${labels.alertname}`));
    response.end();
  });
  server.listen(0, HOST);
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  return { url: `http://${HOST}:${port}/`, told, close: () => server.close() };
}
