// Entries of spec.hostFiles whose content this host lacks.
import type { ClusterSpec } from '../../spec/types.ts';
import type { Note } from '../findings/notes.ts';
import type { HostFileContents } from './host-files.ts';

export function unreadHostFiles({ hostFiles = [] }: ClusterSpec, contents?: HostFileContents): readonly Note[] {
  return hostFiles.flatMap(({ path }, index): Note[] => {
    const content = contents?.get(index);
    if (content === undefined || !('problem' in content)) return [];
    return [
      {
        id: 'host-file-unread',
        text: `${path} can only have the content that was last applied: ${content.problem}`,
        fix: `give spec.hostFiles[${index}] its content, or a source that this host can read`,
        more: 'docs/guides/host-settings.md',
      },
    ];
  });
}
