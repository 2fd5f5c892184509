import type { Context } from '../src/core/context.ts';
import type { Fleet } from '../src/machines/fleet.ts';
import type { ClusterSpec, MachineSpec } from '../src/spec/types.ts';

/** What an operator does with kubeadm or with quorate. */
export interface Tool {
  /** stock and tuned: kubeadm. peer: quorate of another checkout. */
  readonly name: 'stock' | 'tuned' | 'peer' | 'quorate';
  /** Default: flannel. */
  readonly cni?: 'flannel' | 'cilium';
  /** quorate's launcher. */
  readonly program?: string;
  /** Of the endpoint. */
  readonly port: number;
  /** Does what is not timed, and returns the commands that build the cluster. */
  prepare(ctx: Context, fleet: Fleet): Promise<() => Promise<unknown>>;
  upgrade(ctx: Context, fleet: Fleet, to: ClusterSpec): Promise<unknown>;
  reboot(ctx: Context, fleet: Fleet, machine: MachineSpec): Promise<unknown>;
}
