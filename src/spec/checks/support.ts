import { invalid, type SpecFinding, type SpecPath, unsupported, warning } from '../problem.ts';
import { CIPHER_FORMATS, cipherNameOf } from '../settings/backup-ciphers.ts';
import { cronProblem } from '../settings/cron.ts';
import { endOfLifeDate, testedRelease, whyUnsupported } from '../versions/releases.ts';
import { withVPrefix } from '../versions/versions.ts';
import type { SpecView } from './view.ts';

/** Any patch release of a known minor version is accepted. The download shows whether the release exists. */
export function* checkKubernetesVersion({ spec, today }: SpecView): Iterable<SpecFinding> {
  if (typeof spec.kubernetesVersion !== 'string') return;
  const path: SpecPath = ['spec', 'kubernetesVersion'];
  const version = withVPrefix(spec.kubernetesVersion);
  const reason = whyUnsupported(version, spec.adopted !== undefined);
  if (reason !== undefined) {
    yield unsupported(
      path,
      `Kubernetes ${version} ${reason}`,
      `choose a supported release, such as ${testedRelease(version)}`,
    );
    return;
  }
  const ended = today === undefined ? undefined : endOfLifeDate(version, today);
  if (ended === undefined) return;
  const message = `Kubernetes ${version} has had no security fixes since ${ended}, the end of life of its minor version`;
  yield warning(path, message, 'list the available upgrades: quorate upgrade');
}

export function* checkSnapshots({ spec }: SpecView): Iterable<SpecFinding> {
  const snapshots = spec.etcd?.snapshots;
  if (snapshots === undefined || snapshots === null) return;
  const path: SpecPath = ['spec', 'etcd', 'snapshots'];
  const { schedule } = snapshots;
  const wrong = typeof schedule === 'string' ? cronProblem(schedule) : undefined;
  if (wrong !== undefined) {
    const message = `spec.etcd.snapshots.schedule ${JSON.stringify(schedule)} ${wrong}`;
    yield invalid(
      [...path, 'schedule'],
      message,
      'write minute, hour, day of month, month and day of week, as for a CronJob',
    );
  }
}

/** The schema accepts the keys of every cipher, so check the cluster's cipher here. */
export function* checkRecipients({ spec }: SpecView): Iterable<SpecFinding> {
  const { recipientPrefix, recipientTitle } = CIPHER_FORMATS[cipherNameOf(spec)];
  for (const [index, key] of (spec.etcd?.snapshots?.recipients ?? []).entries()) {
    if (typeof key !== 'string' || key.startsWith(recipientPrefix)) continue;
    yield invalid(
      ['spec', 'etcd', 'snapshots', 'recipients', index],
      `a cluster with fips: ${spec.fips === true} cannot encrypt backups for this kind of key`,
      `write ${recipientTitle}, or remove recipients so that quorate creates a key`,
    );
  }
}
