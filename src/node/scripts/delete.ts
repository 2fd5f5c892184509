// Commands that delete directories, on machines and on this host. They refuse while anything is mounted in them.
import { libraryCall } from './script.ts';

const DELETE_SCRIPT = libraryCall('delete');

/** Deletes all of the absolute paths or none. Symlinks are not followed. */
export function deleteCommand(...paths: readonly string[]): readonly string[] {
  return ['sh', '-c', DELETE_SCRIPT, 'delete', 'delete_trees', ...paths];
}

/** Fails where deleteCommand would refuse, and changes nothing. */
export function deleteDryRunCommand(...paths: readonly string[]): readonly string[] {
  return ['sh', '-c', DELETE_SCRIPT, 'delete', 'can_delete', ...paths];
}
