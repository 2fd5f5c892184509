// etcd's own hash of what a member holds (HashKV). Two members with the same hash hold the same data.
import { LARGE_REQUEST_FLAG } from './deadline.ts';

/** The fields are strings because the numbers have 64 bits. */
export interface HashKV {
  readonly hash: string;
  /** Revision of the last compaction; -1 before the first. Hashes are comparable only if this is equal. */
  readonly compactRevision: string;
}

/**
 * Arguments of etcdctl that print the hash of all keys, values and versions up to a revision. The member takes no
 * writes while it hashes (server/storage/mvcc, HashByRev). Run them with the options LARGE_REQUEST_OPTIONS.
 */
export function hashKVArguments(revision: number | string): readonly string[] {
  return ['endpoint', 'hashkv', `--rev=${revision}`, '-w', 'json', LARGE_REQUEST_FLAG];
}

/** Parses the output of hashKVArguments for the first endpoint. Throws if it has no hash. */
export function parseHashKV(text: string): HashKV {
  const field = (name: string) => new RegExp(`"${name}":(-?\\d+)`).exec(text)?.[1];
  const hash = field('hash');
  if (hash === undefined) throw new Error(`etcdctl printed no hash: ${text.slice(0, 200)}`);
  return { hash, compactRevision: field('compact_revision') ?? '0' };
}
