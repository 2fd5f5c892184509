// What a driver does. Code above this folder does not know how a machine is reached. Tests: test/machines/drivers.
import type { Duplex } from 'node:stream';
import type { Context } from '../core/context.ts';
import type { FileContent } from '../core/files/file.ts';
import type { ExecOptions, ExecResult } from '../core/processes/command.ts';
import type { ClusterSpec, DriverKind, MachineSpec } from '../spec/types.ts';
import type { LogOptions } from './log.ts';

export type { FileContent };

/** Runs commands as root. Every method throws MACHINE_UNREACHABLE if the machine is unreachable. */
export interface Machine {
  readonly name: string;
  /** The IPv4 address that other machines use. */
  readonly address: string;
  /** True if files reach the machine over a network, so that compression speeds up uploads. */
  readonly isDistant?: boolean;
  /** Runs argv without a shell. Throws COMMAND_FAILED on a non-zero exit code unless `allowFailure`. */
  exec(ctx: Context, argv: readonly string[], options?: ExecOptions): Promise<ExecResult>;
  /**
   * Runs argv without a shell, with its standard input and output as a stream. The command and the stream end
   * together; aborting `ctx` ends both. Errors of the command reach the stream.
   */
  open(ctx: Context, argv: readonly string[]): Promise<Duplex>;
  /** Writes small files, each one atomically, in the order given. */
  writeFiles(ctx: Context, files: readonly FileContent[]): Promise<void>;
  /** Undefined if there is no such file. */
  readFile(ctx: Context, path: string): Promise<Uint8Array | undefined>;
  /** Copies a large file from this host, atomically. */
  upload(ctx: Context, localPath: string, remotePath: string, mode: number): Promise<void>;
  /** Makes what commands have written survive a power cut. Absent if the machine shares this host's disk. */
  syncDisks?(ctx: Context): Promise<void>;
}

/** absent: never created. running: booted or booting. unreachable: unknown. */
export type PowerState = 'absent' | 'stopped' | 'running' | 'unreachable';

/** The state of a machine, found without running anything on it. */
export interface MachineStatus {
  readonly name: string;
  readonly state: PowerState;
  readonly address: string;
  /** The machine's supervisor on this host, if it has one. */
  readonly pid?: number;
  readonly detail?: string;
  /** It was killed, as by a power failure, and not shut down. */
  readonly wasKilled?: true;
}

/** Creates, starts and stops machines. Absent for drivers of user-owned machines. All methods are idempotent. */
export interface MachineProvider {
  /** Prepares this host: operating system image, network, kernel settings. Repairs what a crash left half-done. */
  prepareHost(ctx: Context, spec: ClusterSpec): Promise<void>;
  /** True if prepareHost has nothing to do. */
  isHostPrepared(ctx: Context, spec: ClusterSpec): Promise<boolean>;
  /** Changes nothing. Throws NETWORK_CLASH if the cluster is new to this host, and its addresses are in use. */
  refuseUsedNetwork?(ctx: Context, spec: ClusterSpec): Promise<void>;
  /** Updates the specification that `--cluster` uses, on a prepared host. */
  recordSpec?(ctx: Context, spec: ClusterSpec): Promise<void>;
  /** Creates the machine's disk. */
  create(ctx: Context, spec: ClusterSpec, machine: MachineSpec): Promise<void>;
  /** Returns when the machine has booted. Throws MACHINE_FAILED. */
  start(ctx: Context, spec: ClusterSpec, machine: MachineSpec): Promise<void>;
  /** Shuts down, and kills after `timeoutMs` (default: the kubelet's grace period and 30 s). */
  stop(ctx: Context, spec: ClusterSpec, machine: MachineSpec, timeoutMs?: number): Promise<void>;
  /** Simulates a power cut: the link goes down first, so that no peer receives a RST. */
  kill(ctx: Context, spec: ClusterSpec, machine: MachineSpec): Promise<void>;
  /** Kills the machine and removes its disk. `keepsEtcdData`: that moves to this host first, until `down`. */
  destroy(ctx: Context, spec: ClusterSpec, machine: MachineSpec, options?: { keepsEtcdData?: true }): Promise<void>;
  status(ctx: Context, spec: ClusterSpec): Promise<readonly MachineStatus[]>;
  /** Undoes prepareHost after the last machine. Destroys machines that the specification no longer has. */
  releaseHost(ctx: Context, spec: ClusterSpec): Promise<void>;
  /** Works while the machine is down. */
  logs(ctx: Context, spec: ClusterSpec, machine: MachineSpec, options: LogOptions): Promise<void>;
  /** The directory on this host with the files that the machine has written. Works while the machine is down. */
  filesOf?(spec: ClusterSpec, name: string): string;
  /** argv on this host for a root shell in the machine, to run with `stdio: 'inherit'`. */
  shellArgv(ctx: Context, spec: ClusterSpec, machine: MachineSpec): Promise<readonly string[]>;
}

export interface MachineDriver {
  readonly kind: DriverKind;
  /** Does not connect until the machine is used. */
  machine(spec: ClusterSpec, machine: MachineSpec): Machine;
  readonly provider?: MachineProvider;
}
