// Monitoring inside the cluster. For machines see node-exporter.ts.
import type { ClusterSpec } from '../../../spec/types.ts';
import type { KubeObject } from '../../object.ts';
import { alertmanagerObjects, configDigest } from './alertmanager.ts';
import { operatorService } from './cilium.ts';
import { MONITORING_NAMESPACE } from './names.ts';
import { prometheusObjects } from './prometheus.ts';

export function monitoringNamespace(): KubeObject {
  return { apiVersion: 'v1', kind: 'Namespace', metadata: { name: MONITORING_NAMESPACE } };
}

/** `digest` marks the alertmanager.yml in the cluster's Secret. */
export function monitoringObjects(spec: ClusterSpec, digest: string = configDigest(spec)): readonly KubeObject[] {
  return [
    monitoringNamespace(),
    ...prometheusObjects(spec),
    ...alertmanagerObjects(spec, digest),
    ...operatorService(spec),
  ];
}
