// spec.fencing: the devices that switch machines off and on.
import type { ClusterFile, SpecField } from '../schema.ts';
import { durationMs } from '../upstream/kinds.ts';

export interface FenceDevice {
  /** A program of fence-agents: fence_ipmilan. */
  readonly agent: string;
  /** On the operator's host. */
  readonly passwordFile?: string;
  readonly options: Readonly<Record<string, string>>;
}

/** The settings that are copied to machines and backups. */
interface FencingPolicy {
  readonly expectWatcher?: true;
  readonly bootTime?: string;
  readonly unhealthy?: SpecField<'fencing'>['unhealthy'];
}

export interface FencingSpec extends FencingPolicy {
  /** By machine. They say how to switch machines off, so they are not exported. */
  readonly devices?: Readonly<Record<string, FenceDevice & { readonly fallback?: FenceDevice }>>;
}

export interface UnhealthyLimits {
  readonly diskStalledMs?: number;
  readonly notReadyMs?: number;
}

type WithFencing = { readonly fencing?: FencingSpec };
type WrittenDevice = Omit<NonNullable<ClusterFile['spec']['machines'][number]['fencing']>, 'fallback'>;

/** Servers may test their memory for ten minutes. */
const DEFAULT_BOOT_MS = 15 * 60_000;

/** fence-agents reads - and _ alike. */
export const optionName = (written: string): string => written.replaceAll('-', '_');

function resolveDevice(fencing: ClusterFile['spec']['fencing'], own: WrittenDevice): FenceDevice {
  const shared = (own.agent ?? fencing?.agent) === fencing?.agent ? fencing : undefined;
  const written = [...Object.entries(shared?.options ?? {}), ...Object.entries(own.options)];
  return {
    agent: own.agent ?? shared?.agent ?? '',
    passwordFile: own.passwordFile ?? shared?.passwordFile,
    options: Object.fromEntries(written.map(([key, value]) => [optionName(key), String(value)])),
  };
}

export function resolveFencing({ fencing, machines }: ClusterFile['spec']): FencingSpec | undefined {
  const devices = machines.flatMap(({ name, fencing: own }) => {
    if (own === undefined) return [];
    const fallback = own.fallback && resolveDevice(fencing, own.fallback);
    return [[name, { ...resolveDevice(fencing, own), fallback }] as const];
  });
  const policy = fencingPolicy({ ...fencing, expectWatcher: fencing?.expectWatcher || undefined });
  return devices.length === 0 ? policy : { ...policy, devices: Object.fromEntries(devices) };
}

/** Undefined if nothing is set. */
export function fencingPolicy({ expectWatcher, bootTime, unhealthy }: FencingPolicy = {}): FencingPolicy | undefined {
  return expectWatcher || bootTime || unhealthy ? { expectWatcher, bootTime, unhealthy } : undefined;
}

/** The first device of each machine. */
export function fenceDevicesOf(spec: WithFencing): ReadonlyMap<string, FenceDevice> {
  return new Map(Object.entries(spec.fencing?.devices ?? {}));
}

/** In the order of use. */
export function devicesOf({ fencing }: WithFencing, machine: string): readonly FenceDevice[] {
  const first = fencing?.devices?.[machine];
  return [first, first?.fallback].filter((device) => device !== undefined);
}

export function allFenceDevices(spec: WithFencing): readonly (readonly [machine: string, device: FenceDevice])[] {
  return [...fenceDevicesOf(spec).keys()].flatMap((name) => devicesOf(spec, name).map((one) => [name, one] as const));
}

export function bootTimeMs({ fencing }: WithFencing): number {
  return durationMs(fencing?.bootTime) ?? DEFAULT_BOOT_MS;
}

export function unhealthyLimits({ fencing }: WithFencing): UnhealthyLimits {
  const { diskStalled, notReady } = fencing?.unhealthy ?? {};
  return { diskStalledMs: durationMs(diskStalled), notReadyMs: durationMs(notReady) };
}
