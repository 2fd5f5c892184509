// spec.fencing: the devices that switch machines off and on.
import type { ClusterFile } from './schema.ts';

export interface FenceDevice {
  /** A program of fence-agents: fence_ipmilan. */
  readonly agent: string;
  /** On the operator's host. */
  readonly passwordFile?: string;
  readonly options: Readonly<Record<string, string>>;
}

export interface FencingSpec {
  readonly expectWatcher?: true;
  /** By machine. They say how to switch machines off, so they are not exported. */
  readonly devices?: Readonly<Record<string, FenceDevice>>;
}

/** fence-agents reads - and _ alike. */
export const optionName = (written: string): string => written.replaceAll('-', '_');

export function powerSettings(spec: ClusterFile['spec']): {
  powerOffCommand?: readonly string[];
  fencing?: FencingSpec;
} {
  return { powerOffCommand: spec.powerOffCommand, fencing: resolveFencing(spec) };
}

function resolveFencing({ fencing, machines }: ClusterFile['spec']): FencingSpec | undefined {
  const devices = machines.flatMap(({ name, fencing: own }): [string, FenceDevice][] => {
    if (own === undefined) return [];
    const shared = (own.agent ?? fencing?.agent) === fencing?.agent ? fencing : undefined;
    const written = [...Object.entries(shared?.options ?? {}), ...Object.entries(own.options)];
    const options = Object.fromEntries(written.map(([key, value]) => [optionName(key), String(value)]));
    const [agent = '', passwordFile] = [own.agent ?? shared?.agent, own.passwordFile ?? shared?.passwordFile];
    return [[name, { agent, passwordFile, options }]];
  });
  if (devices.length === 0 && !fencing?.expectWatcher) return undefined;
  return {
    expectWatcher: fencing?.expectWatcher || undefined,
    devices: devices.length === 0 ? undefined : Object.fromEntries(devices),
  };
}

export function fenceDevicesOf(spec: { readonly fencing?: FencingSpec }): ReadonlyMap<string, FenceDevice> {
  return new Map(Object.entries(spec.fencing?.devices ?? {}));
}
