// Checks of a company's CAs that `up` makes before its first change.
import { namedCas, readNamedCas } from '../../cluster/certificates/files.ts';
import { runningCas } from '../../cluster/certificates/notes.ts';
import type { Observation } from '../../cluster/observed.ts';
import { clusterView } from '../../cluster/view/view.ts';
import { chainOf, isGenerated } from '../../pki/chain.ts';
import { refuseExcludedNames } from '../../pki/company/name-constraints.ts';
import { CA_TITLES } from '../../pki/names.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { RepairPhase } from '../plan/step.ts';

/** Only for a new cluster. Toolbox.shared reads the files again when it writes them. */
export const checkCompanyCas: RepairPhase = {
  id: 'company-cas',
  title: "Check your company's CAs",
  precheck: async (_ctx, { fleet }) => void (await readNamedCas(fleet.spec)),
  plan: (spec, observed) => {
    const named = namedCas(spec);
    if (named.length === 0 || clusterView(spec, observed).life !== 'new' || runningCas(spec, observed).length > 0)
      return [];
    const title = `read ${named.map(({ name, certFile }) => `the ${CA_TITLES[name]} from ${certFile}`).join(', ')}`;
    return [
      { id: 'read', lane: 'host', title, why: 'the cluster is new', run: () => readNamedCas(spec).then(() => {}) },
    ];
  },
};

/** Throws CA_REFUSED for a new machine, endpoint or SAN that the running CAs may not sign. */
export async function refuseNewNames(spec: ClusterSpec, observed: Observation): Promise<void> {
  for (const { name, bundle, chain } of runningCas(spec, observed))
    if (!isGenerated(name, bundle)) await refuseExcludedNames(spec, name, chainOf(bundle, chain));
}
