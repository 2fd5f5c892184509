// What could not be checked is neither a good backup nor a damaged one.
import { describe, expect, it } from 'vitest';
import { CheckRunner, compareCounts } from '../../../src/backup/rehearse.ts';
import { exitCodeOf } from '../../../src/cli/commands/backup/verify.ts';
import { ERRORS, type ErrorCode } from '../../../src/core/error-codes.ts';
import { errorData, QuorateError, toQuorateError } from '../../../src/core/errors.ts';
import { recordingContext } from '../../helpers/context.ts';

describe('backup verify', () => {
  function exitCodeAfter(codes: readonly (ErrorCode | undefined)[], places: readonly string[] = []): number {
    const archives = codes.map((code) => ({
      ...{ name: 'a', ok: code === undefined, durationMs: 0 },
      error: code && errorData(new QuorateError(code, 'no')),
    }));
    const problems = places.map((place) => ({ place, problem: 'no answer' }));
    try {
      return exitCodeOf({ cluster: 'demo', ok: archives.every(({ ok }) => ok), archives, problems });
    } catch (error) {
      return toQuorateError(error).exitCode;
    }
  }

  it('exits with 10 for damage only, and with 0 for no error', () => {
    const codes = Object.keys(ERRORS) as ErrorCode[];
    expect(codes.filter((code) => [0, 10].includes(exitCodeAfter([undefined, code])))).toEqual(['ARCHIVE_DAMAGED']);
    expect([exitCodeAfter([undefined]), exitCodeAfter(['ARTIFACT_UNAVAILABLE'])]).toEqual([0, 3]);
  });

  it('does not hide damage behind a backup that it could not check', () => {
    expect(exitCodeAfter(['ARCHIVE_LOCKED', 'ARCHIVE_DAMAGED'])).toBe(10);
  });

  it('is incomplete if a place does not answer', () => {
    expect(exitCodeAfter([undefined], ['cp2'])).toBe(12);
  });
});

describe('a rehearsal', () => {
  const check = (error: Error) => new CheckRunner(recordingContext()).run('a', 'a', () => Promise.reject(error));

  it.each([
    new QuorateError('COMMAND_FAILED', 'etcdutl: write db: no space left on device'),
    new QuorateError('COMMAND_FAILED', 'etcd of the rehearsal: listen tcp: address already in use'),
    new QuorateError('COMMAND_NOT_FOUND', 'there is no etcdctl'),
  ])('blames this host for: $message', async (error) => {
    await expect(check(error)).rejects.toMatchObject({ code: 'HOST_UNFIT' });
  });

  it('fails by every other error', async () => {
    expect(await check(new QuorateError('KUBE_FAILED', 'HTTP 500'))).toBe('failed');
  });

  it('does not pass with an empty etcd', () => {
    expect(compareCounts({ namespaces: 4 }, { namespaces: 4 })).toBe('1 resources');
    expect(() => compareCounts({}, {})).toThrow('no namespace found');
  });
});
