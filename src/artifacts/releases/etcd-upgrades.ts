// What etcd requires before each of its minor versions, in built and adopted clusters (etcd.io/docs/v3.7/upgrades).
import { isOlder, parseVersion } from '../../spec/versions/versions.ts';

export interface EtcdUpgrade {
  /** 3.6 */
  readonly to: string;
  /** The oldest release that any member may run beforehand. */
  readonly needs: string;
  /** The release that older members move to first. */
  readonly through: string;
  /** Matches `name=value` of the flags that it does not start with. */
  readonly refuses: RegExp;
}

export const ETCD_UPGRADES: readonly EtcdUpgrade[] = [
  {
    to: '3.6',
    needs: '3.5.32',
    through: '3.5.37',
    refuses: /^((enable-v2|experimental-enable-v2v3|proxy(-.*)?)=|v2-deprecation=not-yet$)/,
  },
  { to: '3.7', needs: '3.6.11', through: '3.6.16', refuses: /^(experimental-|discovery(-proxy)?=)/ },
];

/** 3.6.8 of v3.6.8, and of the image tag 3.6.8-0. */
export function etcdRelease(text: string | undefined): string | undefined {
  return /^v?(\d+\.\d+\.\d+)/.exec(text ?? '')?.[1];
}

/** The minor upgrades between two releases, oldest first. */
export function etcdUpgrades(from: string | undefined, to: string | undefined): readonly EtcdUpgrade[] {
  const [first, last] = [etcdRelease(from), etcdRelease(to)];
  if (first === undefined || last === undefined) return [];
  return ETCD_UPGRADES.filter((one) => isOlder(first, `${one.to}.0`) && !isOlder(last, `${one.to}.0`));
}

export interface EtcdStop {
  readonly release: string;
  readonly why: string;
  /** It has the member's minor version. */
  readonly isPatch: boolean;
}

/** The release that a member must run before it goes to `to`; undefined if it can go there at once. */
export function etcdStopBefore(from: string | undefined, to: string | undefined): EtcdStop | undefined {
  const runs = etcdRelease(from) ?? '';
  const upgrade = etcdUpgrades(from, to).at(-1);
  if (upgrade === undefined || !isOlder(runs, upgrade.needs)) return undefined;
  return {
    release: upgrade.through,
    why: `etcd ${upgrade.to} needs ${upgrade.needs} or later on every member`,
    isPatch: parseVersion(runs)?.minor === parseVersion(upgrade.through)?.minor,
  };
}
