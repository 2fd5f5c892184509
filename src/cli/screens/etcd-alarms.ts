// Draws etcd's alarms.
import type { EtcdAlarm } from '../../cluster/status/etcd-status.ts';
import type { Theme } from '../../core/terminal/theme.ts';

export function renderAlarms(alarms: readonly EtcdAlarm[], { style, glyphs }: Theme): string {
  if (alarms.length === 0) return `${style.green(glyphs.ok)} no alarms`;
  const lines = alarms.map(({ alarm, memberId, member }) => {
    const whose = member ?? `${memberId}, which has left etcd`;
    const isCorrupt = alarm === 'CORRUPT' && member !== undefined;
    const remedy = isCorrupt ? `quorate etcd member replace ${member}` : 'quorate etcd alarms clear';
    return style.red(`${glyphs.failed} alarm ${alarm} on ${whose}: ${remedy}`);
  });
  return lines.join('\n');
}
