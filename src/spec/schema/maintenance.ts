// spec.rollingUpdate and spec.powerOffCommand: how quorate takes machines out of service.
import * as z from 'zod';
import { DEFAULTS } from '../defaults.ts';
import { fieldDocs, label, patternString, text } from './field.ts';

const NOT_A_SHARE = 'is not a number of workers (1 or more) or a percentage ("1%" to "100%")';

export const duration = () =>
  patternString(/^(?=.*[1-9])(\d{1,3}h)?(\d{1,4}m)?(\d{1,5}s)?$/, 'is not a duration such as 90s, 10m or 1h30m');

const waitRule = z.strictObject({
  apiVersion: fieldDocs(
    patternString(/^([a-z0-9.-]+\/)?v[a-z0-9]+$/, 'is not an API version such as v1 or example.com/v1'),
    'The API group and version of the objects.',
    'kafka.strimzi.io/v1',
  ),
  kind: fieldDocs(patternString(/^[A-Z][A-Za-z0-9]*$/, 'is not a kind such as Kafka'), 'Their kind.', 'Kafka'),
  namespace: fieldDocs(label().optional(), 'Only objects in this namespace. Default: all namespaces.', 'events'),
  name: fieldDocs(
    patternString(/^[\w.:-]+$/, 'is not the name of an object').optional(),
    'Only the object with this name. It must exist.',
    'main',
  ),
  labelSelector: fieldDocs(text().optional(), 'Only objects with these labels, as for kubectl -l.', 'tier=critical'),
  expr: fieldDocs(
    text(),
    'A CEL expression that is true for a healthy object. It can use metadata, spec, status, data, and object for the ' +
      'whole. An expression that cannot be evaluated is not true.',
    "status.conditions.exists(c, c.type == 'Ready' && c.status == 'True')",
  ),
  timeout: fieldDocs(
    duration().optional(),
    'How long to wait for these objects. Default: rollingUpdate.timeout.',
    '1h',
  ),
});

const rollingUpdate = z.strictObject({
  /** Read it through change/lifecycle/worker-lanes.ts. */
  maxUnavailable: fieldDocs(
    z.union([z.int(NOT_A_SHARE).min(1), z.string().regex(/^([1-9]\d?|100)%$/, NOT_A_SHARE)], NOT_A_SHARE).optional(),
    'How many workers are changed or rebooted at the same time: a number, or a percentage of the workers, rounded down ' +
      `to at least one. Other machines change one at a time. Default: ${DEFAULTS.maxUnavailable}.`,
    '25%',
  ),
  waitForApplications: fieldDocs(
    z.boolean().optional(),
    'Keeps the last ready replica and the majority of a StatefulSet during a drain, and waits after each machine until ' +
      'its workloads, Longhorn, Rook and CloudNativePG have recovered. Default: true. See docs/guides/applications.md.',
    false,
  ),
  rebalance: fieldDocs(
    z.boolean().optional(),
    'At the end of a run, evicts one pod of each stateless workload that its drains have crowded onto one node or zone. ' +
      'false: the result only names them. Default: true.',
    false,
  ),
  timeout: fieldDocs(
    duration().optional(),
    `How long a run waits for applications before it stops. Default: ${DEFAULTS.applicationTimeoutMinutes}m.`,
    '30m',
  ),
  waitFor: fieldDocs(
    z.array(waitRule).optional(),
    'Objects that must be healthy before and after each machine. An entry replaces the built-in check of its kind.',
    [{ apiVersion: 'ceph.rook.io/v1', kind: 'CephCluster', expr: "status.ceph.health == 'HEALTH_OK'" }],
  ),
});

export const maintenance = {
  rollingUpdate: fieldDocs(
    rollingUpdate.optional(),
    'The pace of upgrades, reboots and other rolling changes.',
    {
      maxUnavailable: 2,
    },
    { adopted: 'allowed', rke2: { instead: "concurrency in the Plans of RKE2's system-upgrade-controller" } },
  ),
  /** It may name credentials, so it is not exported. */
  powerOffCommand: fieldDocs(
    z.array(text()).min(1).optional(),
    "A program on the operator's host and its arguments, for quorate node fence. It switches off the machine named in " +
      'QUORATE_MACHINE, and exits with 0 only once the machine is off. It is not copied to machines or backups. See docs/guides/fence.md.',
    ['./power-off.sh'],
    {
      adopted: 'allowed',
      rke2: { instead: 'your own command, followed by the taint node.kubernetes.io/out-of-service' },
      isExported: false,
    },
  ),
};
