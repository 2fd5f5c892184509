import { messageOf, QuorateError } from '../errors.ts';
import { readUserText } from './user-file.ts';

/** The file's first line. `what` names the password in errors. Throws CREDENTIALS_UNREADABLE. */
export async function readPasswordFile(path: string, what: string): Promise<string> {
  const unreadable = (why: string) =>
    new QuorateError('CREDENTIALS_UNREADABLE', `cannot read ${what} from ${path}: ${why}`);
  const text = await readUserText(path).catch((cause: NodeJS.ErrnoException) => {
    throw unreadable(cause.code ?? messageOf(cause));
  });
  const [password = ''] = text.split('\n');
  if (password === '') throw unreadable('its first line is empty');
  return password;
}
