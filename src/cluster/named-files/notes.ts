// Entries of spec.hostFiles whose content this host lacks.
import type { ClusterSpec } from '../../spec/types.ts';
import type { Finding } from '../findings/finding.ts';
import type { HostFileContents } from './host-files.ts';

export function unreadHostFiles({ hostFiles = [] }: ClusterSpec, contents?: HostFileContents): readonly Finding[] {
  return hostFiles.flatMap(({ path }, index): Finding[] => {
    const content = contents?.get(index);
    if (content === undefined || !('problem' in content)) return [];
    return [
      {
        id: 'host-file-unread',
        severity: 'note',
        title: `${path} can only have the content that was last applied: ${content.problem}`,
        command: `give spec.hostFiles[${index}] its content, or a source that this host can read`,
        more: 'docs/guides/host-settings.md',
      },
    ];
  });
}
