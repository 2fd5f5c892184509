// Certificates that have expired, or soon will.

import { count } from '../../core/terminal/format.ts';
import { daysLeftByPath, describeExpiry } from '../../pki/inspect.ts';
import { RENEW_BELOW_DAYS } from '../../pki/problems.ts';
import { adviceFor } from '../advice/advice.ts';
import { repairWith } from '../advice/next-step.ts';
import { caNotes } from '../certificates/notes.ts';
import { type Condition, ok, requireAllMachines, unknown } from '../findings/condition.ts';
import { broken, type Finding, failing, type SituationRule } from '../findings/finding.ts';
import type { Observation } from '../observed.ts';

/** `certs list` shows the others. */
const SHOWN_CERTIFICATES = 3;

function certificatesOf({ machines, takenAtMs }: Observation) {
  return Object.values(machines).flatMap(({ name, facts }) =>
    daysLeftByPath(facts?.certificates ?? {}, takenAtMs).map(({ path, days }) => ({ name, path, days })),
  );
}

export const certificatesValid: Condition = {
  id: 'certificates',
  title: `no certificate expires within ${RENEW_BELOW_DAYS} days`,
  find: (spec, observed) => [...expiredCertificates(spec, observed), ...expiring(observed), ...caNotes(spec, observed)],
  summarize: (spec, observed) => {
    const days = certificatesOf(observed).map((one) => one.days);
    if (days.length === 0) return unknown('no certificate can be read');
    return requireAllMachines(spec.machines, observed, ok(`at least ${count(Math.min(...days), 'day')} left`));
  },
};

function expiring(observed: Observation): readonly Finding[] {
  const all = certificatesOf(observed);
  const soon = all.filter(({ days }) => days < RENEW_BELOW_DAYS).sort((a, b) => a.days - b.days);
  const [expired, rest] = [soon.filter(({ days }) => days < 0), soon.slice(SHOWN_CERTIFICATES)];
  const about = (some: typeof all, title: string): readonly Finding[] =>
    some.length === 0 ? [] : [failing('certificates', title, [...new Set(some.map(({ name }) => name))])];
  return [
    ...about(expired, `${expired.length} of ${all.length} have expired`),
    ...soon.slice(0, SHOWN_CERTIFICATES).flatMap((one) => {
      const left = one.days < 0 ? describeExpiry(one.days) : count(one.days, 'day');
      return about([one], `${one.path} on ${one.name}: ${left}`);
    }),
    ...about(rest, `and ${rest.length} more: quorate certs list`),
  ];
}

/** CAs are replaced, not renewed. */
const CA_FILE = /(^|\/)(front-proxy-)?ca\.crt$/;

/** Files to name for each machine; the rest are counted. */
const SHOWN = 3;

/** After months without power, or when the timer failed. */
const expiredCertificates: SituationRule = (spec, { machines, takenAtMs }) => {
  const expired = Object.values(machines).flatMap(({ name, facts }) => {
    const paths = daysLeftByPath(facts?.certificates ?? {}, takenAtMs).filter(({ days }) => days < 0);
    return paths.length === 0 ? [] : [{ name, paths: paths.map(({ path }) => path) }];
  });
  if (expired.length === 0) return [];
  const names = expired.map(({ name }) => name);
  const isCa = expired.some(({ paths }) => paths.some((path) => CA_FILE.test(path)));
  return [
    {
      id: 'certificates-expired',
      title: isCa ? 'a CA certificate has expired' : 'certificates have expired',
      found: expired.map(({ name, paths }) => `${name}: ${paths.slice(0, SHOWN).join(', ')}${more(paths.length)}`),
      layer: 'host',
      covers: [...broken('certificates', names), ...broken('etcd-members', names)],
      ...(isCa
        ? adviceFor(spec).replaceCas
        : repairWith(
            'quorate certs renew',
            'renews the certificates one machine at a time, including those of kubelets',
          )),
    },
  ];
};

function more(count: number): string {
  return count > SHOWN ? ` and ${count - SHOWN} more` : '';
}
