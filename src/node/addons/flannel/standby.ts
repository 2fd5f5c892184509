// Starts the pod network from kube-system while admission refuses the pods of kube-flannel (ADR 0031).
import { FLANNEL_PROBE_PORT } from '../../../spec/network/ports.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import type { KubeObject } from '../../object.ts';
import { renderScript, type ScriptConstants } from '../../scripts/script.ts';
import { clusterRoleBinding, configMap, serviceAccount } from '../rbac.ts';
import { CONFIG_DIR, flannelContainer, flannelFiles, flannelPod } from './flannel.ts';
import script from './flannel-standby.sh';

/** The name of all its objects. */
export const FLANNEL_STANDBY = 'flannel-standby';
const NAMESPACE = 'kube-system';
const LABELS = { app: FLANNEL_STANDBY };

export function flannelStandbyObjects(spec: ClusterSpec): readonly KubeObject[] {
  const name = FLANNEL_STANDBY;
  return [
    clusterRoleBinding(name, 'flannel', { kind: 'ServiceAccount', name, namespace: NAMESPACE }),
    serviceAccount(NAMESPACE, name),
    configMap(NAMESPACE, name, { ...flannelFiles(spec), standby: standbyScript() }),
    {
      apiVersion: 'apps/v1',
      kind: 'DaemonSet',
      metadata: { name, namespace: NAMESPACE, labels: LABELS },
      spec: {
        selector: { matchLabels: LABELS },
        template: { metadata: { labels: LABELS }, spec: flannelPod(container(spec), name, name) },
        // Its pods carry no traffic, so a node that is down need not hold up the others.
        updateStrategy: { type: 'RollingUpdate', rollingUpdate: { maxUnavailable: '100%' } },
      },
    },
  ];
}

export function standbyScript(overrides: ScriptConstants = {}): string {
  return renderScript(script, {
    HEAD_START_SECONDS: 10,
    POLL_SECONDS: 5,
    SOCKET_TABLE: '/proc/net/tcp',
    // 127.0.0.1 and the port, no peer, state LISTEN.
    HEALTH_LISTENER: `0100007F:${FLANNEL_PROBE_PORT.toString(16).toUpperCase()} 00000000:0000 0A`,
    ...overrides,
  });
}

function container(spec: ClusterSpec): object {
  const flanneld = flannelContainer(spec, '/usr/sbin:/usr/bin');
  return {
    ...flanneld,
    name: FLANNEL_STANDBY,
    command: ['/usr/bin/sh', `${CONFIG_DIR}standby`, ...flanneld.command],
    resources: { requests: { cpu: '10m', memory: '5Mi' } },
  };
}
