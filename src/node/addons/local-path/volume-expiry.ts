// The timer that purges the data of deleted local volumes. The provisioner's teardown script keeps that data.
import { retentionSeconds } from '../../../spec/syntax.ts';
import { isNode } from '../../../spec/types.ts';
import { type Component, PLACEMENTS, timerUnit, unitPath } from '../../component.ts';
import { scriptFile, textFile } from '../../file.ts';
import {
  type DiskSignal,
  diskThreshold,
  type EvictionSettings,
  MARGIN_PERCENT,
} from '../../kubelet/disk-thresholds.ts';
import { kubeletConfiguration } from '../../kubelet/kubelet.ts';
import { KEPT_ENABLED_PATH, SCRIPTS_DIR } from '../../paths.ts';
import { sandbox } from '../../scripts/sandbox.ts';
import { renderScript, type ScriptConstants } from '../../scripts/script.ts';
import script from './expire-volumes.sh';

const SCRIPT_PATH = `${SCRIPTS_DIR}/expire-volumes`;
const TIMER = 'quorate-expire-volumes.timer';
const PURPOSE = 'purge the data of deleted volumes';

const SERVICE = `[Unit]
Description=quorate: ${PURPOSE}

[Service]
Type=oneshot
ExecStart=${SCRIPT_PATH}
TimeoutStopSec=3
# The journal gets what was purged, not each start.
SyslogLevel=notice
LogLevelMax=notice
${sandbox({ capabilities: ['DAC_OVERRIDE', 'FOWNER'], writes: 'anywhere', hasNetwork: false, memory: '256M' })}`;

export const volumeExpiry: Component = {
  id: 'volume-expiry',
  part: 'addons',
  what: 'timer for deleted volumes',
  about: 'Purges the data of deleted local volumes when it expires, or before its disk comes under pressure.',
  runsOn: {
    name: `${PLACEMENTS.nodes.name}, with storage.keepDeleted`,
    has: (spec, machine) => spec.storage?.keepDeleted !== undefined && isNode(machine),
  },
  files: [
    textFile(KEPT_ENABLED_PATH, () => `Deleted volumes are kept on this node, and ${TIMER} purges them.\n`),
    scriptFile(SCRIPT_PATH, ({ spec, machine, facts }) =>
      expiryScript(spec.storage?.keepDeleted ?? '', kubeletConfiguration(spec, machine, facts)),
    ),
    textFile(unitPath('quorate-expire-volumes.service'), () => SERVICE),
    textFile(unitPath(TIMER), () => timerUnit(PURPOSE, ['OnActiveSec=15', 'OnUnitInactiveSec=15', 'AccuracySec=1'])),
  ],
  units: [TIMER],
  change: 'in place',
  retires: true,
};

interface DiskSettings extends EvictionSettings {
  readonly imageGCHighThresholdPercent?: number;
}

export function expiryScript(keepDeleted: string, kubelet: DiskSettings): string {
  return renderScript(script, { KEEP_SECONDS: retentionSeconds(keepDeleted), ...reserveOf(kubelet) });
}

/** What has to stay free: more than the kubelet needs before it evicts pods or deletes images. */
export function reserveOf(kubelet: DiskSettings): ScriptConstants {
  const images = { 'imagefs.available': `${100 - (kubelet.imageGCHighThresholdPercent ?? 85)}%` };
  const reserve = (signal: DiskSignal): readonly [percent: number, amount: number] => {
    const [percent, amount] = diskThreshold(kubelet, signal, images);
    return [percent + Math.min(percent, MARGIN_PERCENT), 2 * amount];
  };
  const [FREE_PERCENT, FREE_BYTES] = reserve('fs.available');
  const [FREE_INODE_PERCENT, FREE_INODES] = reserve('fs.inodesFree');
  return { FREE_PERCENT, FREE_BYTES, FREE_INODE_PERCENT, FREE_INODES };
}
