// What the timers' scripts do differently under a company's CA. Other clusters get none of it.
import { LEAF_TTL_MS } from '../../pki/certificate.ts';
import { hasChain } from '../../pki/chain.ts';
import { CA_NAMES, CHAIN_PATHS } from '../../pki/names.ts';
import { ENDS_WITH_CA_MS } from '../../pki/problems.ts';
import { isOurs } from '../../spec/owners.ts';
import { nodeBackend } from '../backend.ts';
import type { NodeInput } from '../component.ts';
import backupFiles from '../scripts/lib/backup-files-company.sh';
import renewalSite from '../scripts/lib/renewal-site-company.sh';
import { renderScript, type ScriptConstants } from '../scripts/script.ts';

const CONSTANTS: ScriptConstants = {
  CHAIN_FILES: CHAIN_PATHS.map((path) => path.slice(1)).join(' '),
  ENDS_WITH_CA_SECONDS: ENDS_WITH_CA_MS / 1000,
  LEAF_SECONDS: LEAF_TTL_MS / 1000,
};

/** A script with the library of the cluster's backend. A chain counts even if cluster.yaml does not name its CA. */
export function renderTimerScript(text: string, constants: ScriptConstants, { spec, facts }: NodeInput): string {
  const { library } = nodeBackend(spec);
  const isUnderCompany = spec.pki !== undefined || CA_NAMES.some((name) => hasChain(facts.certificates, name));
  if (!isUnderCompany || !isOurs(spec, 'pki')) return renderScript(text, constants, library);
  return renderScript(
    text,
    { ...constants, ...CONSTANTS },
    {
      ...library,
      'backup-files': backupFiles,
      'backup-files-own': library['backup-files'],
      'renewal-site': renewalSite,
      'renewal-site-own': library['renewal-site'],
    },
  );
}
