// Cilium: its agent runs on every node, its operator in two replicas. Names as in upstream's Helm chart, so that the
// `cilium` command line works with the cluster.
import type { ClusterSpec } from '../../../spec/types.ts';
import type { KubeObject } from '../../object.ts';
import { configMap } from '../rbac.ts';
import { agentDaemonSet } from './agent.ts';
import { CONFIG_NAME, ciliumConfig } from './config.ts';
import { operatorObjects } from './operator.ts';
import { agentRbac, operatorRbac } from './rbac.ts';
import { refuseUnloadableRules } from './refusals/admission.ts';

const NAMESPACE = 'kube-system';

export function ciliumObjects(spec: ClusterSpec): readonly KubeObject[] {
  return [
    ...agentRbac(NAMESPACE),
    ...operatorRbac(NAMESPACE),
    configMap(NAMESPACE, CONFIG_NAME, ciliumConfig(spec)),
    agentDaemonSet(spec, NAMESPACE),
    ...operatorObjects(spec),
    ...refuseUnloadableRules(ciliumConfig(spec)),
  ];
}
