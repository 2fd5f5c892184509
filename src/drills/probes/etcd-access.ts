// How probes reach the etcd members.

import type tls from 'node:tls';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { clientContext } from '../../core/network/tls.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { MemberLayout } from '../../node/facts/layout.ts';
import { certificatePath, keyPath } from '../../pki/names.ts';
import { ETCD_CLIENT_PORT } from '../../spec/network/ports.ts';
import { etcdMachines } from '../../spec/types.ts';
import { drillBackend } from '../backend.ts';

type MemberAccess = Pick<MemberLayout, 'name' | 'localUrl' | 'caFile' | 'client'>;

export interface EtcdAccess {
  readonly secureContext: tls.SecureContext;
  /** By machine. */
  readonly members: ReadonlyMap<string, MemberAccess>;
}

/** Every member's certificate has this address (kubeadm). */
const BUILT = {
  localUrl: `https://127.0.0.1:${ETCD_CLIENT_PORT}`,
  caFile: certificatePath('etcd/ca'),
  client: { certificate: certificatePath('etcd/healthcheck-client'), key: keyPath('etcd/healthcheck-client') },
};

/** Takes the client certificate from the first machine that has it. Throws ETCD_UNAVAILABLE, MACHINE_UNREACHABLE. */
export async function readEtcdAccess(ctx: Context, fleet: Fleet): Promise<EtcdAccess> {
  const members = new Map<string, MemberAccess>();
  for (const { name } of etcdMachines(fleet.spec)) {
    const found = await drillBackend(fleet.spec).readMemberFacts?.(ctx, fleet.machine(name));
    members.set(name, found?.layout.member ?? { name, ...BUILT });
  }
  for (const [name, { caFile, client }] of members) {
    const read = (path?: string) =>
      path
        ? fleet
            .machine(name)
            .readFile(ctx, path)
            .catch(() => undefined)
        : undefined;
    const [ca, cert, key] = await Promise.all([caFile, client?.certificate, client?.key].map(read));
    if (!ca || !cert || !key) continue;
    const secureContext = clientContext({
      ca: Buffer.from(ca).toString(),
      cert: Buffer.from(cert).toString(),
      key: Buffer.from(key).toString(),
    });
    return { secureContext, members };
  }
  throw new QuorateError('ETCD_UNAVAILABLE', "no etcd machine has the certificate of etcd's health checks");
}
