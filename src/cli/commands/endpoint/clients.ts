import { Argument } from 'commander';
import { FAMILIES } from '../../../core/error-codes.ts';
import { QuorateError } from '../../../core/errors.ts';
import { hostPort } from '../../../core/network/host-port.ts';
import { ENDPOINT, splitEndpoint } from '../../../spec/syntax.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { endpointClients } from '../../operations/endpoint-clients.ts';
import { renderClients } from '../../screens/endpoint-clients.ts';

export const command: CommandDefinition = {
  kind: 'EndpointClients',
  description:
    "Lists who uses spec.previousEndpoints or one control plane's own address instead of the endpoint, also under another name. It searches the kubeconfigs and open connections of every machine, the environment and arguments of pods, ConfigMaps, and your kubeconfig on this host. It reads no Secrets, and misses outside clients that are not connected at the moment. Exits with 12 if it could not search everywhere.",
  examples: [
    ['quorate endpoint clients', ''],
    ['quorate endpoint clients 10.87.0.10:6443', 'the clients of one address'],
  ],
  arguments: [new Argument('[address...]', 'host:port; default: all old addresses')],
  takes: ['cluster'],
};

export async function run(
  session: Session,
  { args: [addresses] }: Invocation<object, [readonly string[]]>,
): Promise<Result> {
  const report = await endpointClients(session, await session.spec(), addresses.map(checked));
  return {
    data: report,
    text: (theme) => renderClients(report, theme),
    ...(report.unchecked.length === 0 ? {} : { exitCode: FAMILIES.incomplete }),
  };
}

function checked(address: string): string {
  const { host, port = 0 } = splitEndpoint(address);
  if (ENDPOINT.test(address) && port >= 1 && port <= 65535) return hostPort(host, port);
  throw new QuorateError('USAGE', `"${address}" is not host:port`, {
    hint: 'for example: quorate endpoint clients 10.87.0.10:6443',
  });
}
