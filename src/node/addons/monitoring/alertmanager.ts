// Alertmanager: two replicas that share notifications and silences.
import { createHash } from 'node:crypto';
import { isMap, isSeq, parseDocument } from 'yaml';
import { hostPort } from '../../../core/network/host-port.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import { type KubeObject, toYaml } from '../../object.ts';
import { ALERTMANAGER_PORT, MONITORING_NAMESPACE, monitoringServiceIps } from './names.ts';
import { inhibitions } from './rules/inhibitions.ts';
import { peersDnsName } from './scrape.ts';
import { workload } from './workload.ts';

const NAME = 'alertmanager';
const CONFIG_DIR = '/etc/alertmanager';
const DATA_DIR = '/alertmanager';
const GOSSIP_PORT = 9094;
const MEMORY_MIB = 50;

/** Used without a file of the operator's: alerts are shown, but no notifications are sent. */
const NO_RECEIVER_CONFIG = toYaml({
  route: { receiver: 'nobody', group_by: ['alertname'] },
  receivers: [{ name: 'nobody' }],
});

/**
 * The operator's alertmanager.yml plus our inhibition rules. An invalid file is passed on, because Alertmanager
 * explains it best.
 */
export function alertmanagerConfig(spec: ClusterSpec, own: string = NO_RECEIVER_CONFIG): string {
  // This schema keeps every scalar as it is written: 0600, yes, a number of twenty digits.
  const document = parseDocument(own, { schema: 'failsafe' });
  if (document.errors.length > 0 || !isMap(document.contents)) return own;
  const rules = document.createNode(inhibitions(spec));
  const present = document.get('inhibit_rules');
  if (isSeq(present) && isSeq(rules)) present.items.push(...rules.items);
  else document.set('inhibit_rules', rules);
  return document.toString({ lineWidth: 0, verifyAliasOrder: false });
}

/** Digest for the Secret and the pods that read it. `own` is the hex SHA-256 of the operator's file. */
export function configDigest(spec: ClusterSpec, own: string = sha256(NO_RECEIVER_CONFIG)): string {
  return sha256(`${own}\n${toYaml(inhibitions(spec))}`);
}

export function sha256(content: string | Uint8Array): string {
  return createHash('sha256').update(content).digest('hex');
}

/** Without the Secret, whose content is not in cluster.yaml. */
export function alertmanagerObjects(spec: ClusterSpec, digest: string): readonly KubeObject[] {
  return workload(spec, {
    name: NAME,
    port: ALERTMANAGER_PORT,
    clusterIP: monitoringServiceIps(spec).alertmanager,
    args: [
      `--config.file=${CONFIG_DIR}/alertmanager.yml`,
      `--storage.path=${DATA_DIR}`,
      `--cluster.advertise-address=$(POD_IP):${GOSSIP_PORT}`,
      `--cluster.peer=${hostPort(peersDnsName(spec, NAME), GOSSIP_PORT)}`,
      '--log.level=warn',
    ],
    env: [{ name: 'POD_IP', valueFrom: { fieldRef: { fieldPath: 'status.podIP' } } }],
    mounts: { config: CONFIG_DIR, data: DATA_DIR },
    config: { secret: { secretName: NAME } },
    dataSize: '256Mi',
    memoryMiB: MEMORY_MIB,
    // Alertmanager reads its configuration only at startup, so a change rolls the pods.
    annotations: { 'quorate/config': digest },
  });
}

export function alertmanagerSecret(content: string): KubeObject {
  return {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: NAME, namespace: MONITORING_NAMESPACE },
    type: 'Opaque',
    data: { 'alertmanager.yml': Buffer.from(content).toString('base64') },
  };
}
