// Commands that delete directories, on machines and on this host. They refuse while anything is mounted in them.
import { libraryCall, scriptArgv } from './script.ts';

const DELETE_SCRIPT = libraryCall('delete');

/** Deletes all of the absolute paths or none. Symlinks are not followed. */
export function deleteCommand(...paths: readonly string[]): readonly string[] {
  return scriptArgv(DELETE_SCRIPT, ['delete_trees', ...paths]);
}

/** Fails where deleteCommand would refuse, and changes nothing. */
export function deleteDryRunCommand(...paths: readonly string[]): readonly string[] {
  return scriptArgv(DELETE_SCRIPT, ['can_delete', ...paths]);
}
