// local-path-provisioner makes a volume once the scheduler has chosen a node for the claim's first pod.
import { count } from '../../../core/terminal/format.ts';
import { abbreviateNames } from '../../../core/text.ts';
import { LOCAL_PATH_NAME, LOCAL_PATH_NAMESPACE, localPath } from '../../../node/addons/local-path/local-path.ts';
import type { V1PersistentVolumeClaim } from '../../kube/api-types.ts';
import { lastWarning, oneLine } from '../../pods/pod-trouble.ts';
import { type AddonCheck, type AddonProblem, isOverdue, logsOf, nameOf } from './check.ts';

/** What provisioner.go refuses. */
function unsupported({ spec }: V1PersistentVolumeClaim): string | undefined {
  if (spec?.selector !== undefined) return 'a selector';
  if (spec?.volumeMode === 'Block') return 'volumeMode Block';
  return spec?.accessModes?.find((mode) => !mode.startsWith('ReadWriteOnce'));
}

export const provisionClaims: AddonCheck = {
  id: 'volumes',
  title: 'claims get local volumes',
  addon: localPath.id,
  name: LOCAL_PATH_NAME,
  pods: { namespace: LOCAL_PATH_NAMESPACE, names: [LOCAL_PATH_NAME] },
  run: async ({ kube, observed }) => {
    const { items } = await kube.list('PersistentVolumeClaim');
    const own = items.filter(
      ({ metadata }) => metadata?.annotations?.['volume.kubernetes.io/storage-provisioner'] === localPath.provisioner,
    );
    // After each failure the scheduler chooses again, so only the claim's own age says how long it has waited.
    const waiting = own.filter(
      ({ metadata, spec }) =>
        !spec?.volumeName && !metadata?.deletionTimestamp && isOverdue(observed, metadata?.creationTimestamp),
    );
    const notes = waiting.filter(unsupported).map((claim) => ({
      found: `claim ${nameOf(claim)} asks for ${unsupported(claim)}, which local volumes cannot give`,
      command: `quorate kubectl -n ${claim.metadata?.namespace} describe pvc ${claim.metadata?.name}`,
    }));
    const byReason = new Map<string, string[]>();
    for (const claim of waiting.filter((one) => !unsupported(one))) {
      const { annotations = {}, managedFields = [] } = claim.metadata ?? {};
      const warning = await lastWarning(kube, 'PersistentVolumeClaim', claim.metadata);
      const asked = managedFields.find(({ manager }) => manager === 'kube-controller-manager')?.time;
      const isIgnored = 'volume.kubernetes.io/selected-node' in annotations && isOverdue(observed, asked);
      if (warning === undefined && !isIgnored) continue;
      // The provisioner reports only a timeout when its helper pod fails.
      const helper = { namespace: LOCAL_PATH_NAMESPACE, name: `helper-pod-create-pvc-${claim.metadata?.uid}` };
      const cause = (await lastWarning(kube, 'Pod', helper))?.replace(/^/, 'its helper pod fails: ');
      const why = oneLine(
        cause ?? warning?.replace(/^.*pvc-[\w-]+: /, '') ?? 'the provisioner does not answer',
      ).replace(/pvc-[0-9a-f-]{36}/g, 'pvc-…');
      byReason.set(why, [...(byReason.get(why) ?? []), nameOf(claim)]);
    }
    const problems = [...byReason].map(
      ([why, claims]): AddonProblem => ({ found: `no volume for ${abbreviateNames(claims)}: ${why}`, ...next(why) }),
    );
    const claims = [...waiting.filter(unsupported).map(nameOf), ...[...byReason.values()].flat()];
    return {
      summary: `${count(own.filter(({ spec }) => spec?.volumeName).length, 'claim')} bound`,
      problems,
      notes,
      claims,
    };
  },
};

function next(why: string): Omit<AddonProblem, 'found'> {
  if (why.includes('violates PodSecurity'))
    return {
      command: `quorate kubectl label --overwrite namespace ${LOCAL_PATH_NAMESPACE} pod-security.kubernetes.io/enforce=privileged`,
      kind: 'repair',
      does: 'admits the helper pods, which mount a directory of their node',
    };
  if (/config|path available/.test(why))
    return {
      command: `quorate kubectl -n ${LOCAL_PATH_NAMESPACE} get configmap local-path-config -o yaml`,
      kind: 'inspect',
      does: 'shows nodePathMap, which needs a path for that node',
    };
  return logsOf(LOCAL_PATH_NAMESPACE, `deployment/${LOCAL_PATH_NAME}`);
}
