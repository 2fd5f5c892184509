// Writes the endpoint into kubeadm's configuration, from which joining control planes get their certificates.

import { parseDocument } from 'yaml';
import type { Observed } from '../../cluster/observed.ts';
import { ENDPOINT_SAVED_DIR } from '../../node/paths.ts';
import { canonicalSan, tryParseCertificate } from '../../pki/inspect.ts';
import { type ClusterSpec, controlPlanes } from '../../spec/types.ts';
import { SERIAL_LANE, type Step } from '../plan/step.ts';
import { isCurrent, isJoined, recordedEndpoint, seenMachines } from './addresses.ts';
import { apiCertificateOf } from './certificate.ts';
import { patch } from './objects.ts';

const KUBEADM_CONFIG = { kind: 'ConfigMap', namespace: 'kube-system', name: 'kubeadm-config' } as const;

export function kubeadmConfigSteps(spec: ClusterSpec, observed: Observed): Step[] {
  const text = observed.kube?.clusterConfiguration;
  if (text === undefined || spec.endpoint.isDirect) return [];
  const recorded = recordedEndpoint(observed);
  const endpoint = isCurrent(spec, recorded) ? undefined : spec.endpoint.authority;
  const names = namesToAdd(text, [
    ...spec.certSANs,
    ...(endpoint === undefined ? [] : namesAddedByHand(spec, observed)),
  ]);
  const [holder] = seenMachines(observed, controlPlanes(spec)).filter(({ machine }) => isJoined(observed, machine));
  if (holder === undefined || (endpoint === undefined && names.length === 0)) return [];
  const changes = [
    ...(endpoint === undefined ? [] : [`set controlPlaneEndpoint to ${endpoint}`]),
    ...(names.length === 0 ? [] : [`add ${names.join(', ')} to certSANs`]),
  ];
  return [
    {
      id: 'kubeadm-config',
      lane: SERIAL_LANE,
      title: `${changes.join(' and ')} in ConfigMap kube-system/kubeadm-config`,
      why: 'kubeadm issues the certificates of new control planes from it',
      run: async (ctx, tools) => {
        const kube = await tools.kube(ctx);
        const { data, metadata } = await kube.get('ConfigMap', KUBEADM_CONFIG);
        const content = data?.ClusterConfiguration ?? '';
        const path = `${ENDPOINT_SAVED_DIR}/kubeadm-config.yaml`;
        await tools.fleet.machine(holder.machine.name).writeFiles(ctx, [{ path, content, mode: 0o600 }]);
        await patch(kube, KUBEADM_CONFIG, {
          metadata: { resourceVersion: metadata?.resourceVersion },
          data: { ClusterConfiguration: withEndpoint(content, endpoint, names) },
        });
      },
    },
  ];
}

function certSansIn(text: string): readonly string[] {
  return (parseDocument(text).toJS() as { apiServer?: { certSANs?: string[] } } | null)?.apiServer?.certSANs ?? [];
}

function namesToAdd(text: string, names: readonly string[]): readonly string[] {
  const known = certSansIn(text).map(canonicalSan);
  return [...new Set(names.map(canonicalSan))].filter((name) => !known.includes(name));
}

/** Names that people put into a certificate but not into the configuration. New control planes need them too. */
function namesAddedByHand(spec: ClusterSpec, observed: Observed): readonly string[] {
  const planes = seenMachines(observed, controlPlanes(spec));
  const usual = [
    ...[spec.endpoint.host, spec.networking.apiServiceIP],
    ...planes.flatMap(({ machine, facts }) => [machine.name, machine.address, facts.hostname.toLowerCase()]),
  ];
  const names = planes.flatMap(({ facts }) => tryParseCertificate(apiCertificateOf(facts))?.sans ?? []);
  return names.filter((name) => !usual.includes(name) && !/^kubernetes(\.default(\.svc(\..+)?)?)?$/.test(name));
}

/** Keeps everything else, and kubeadm's indentation. */
export function withEndpoint(text: string, endpoint: string | undefined, names: readonly string[]): string {
  const document = parseDocument(text);
  if (endpoint !== undefined) document.set('controlPlaneEndpoint', endpoint);
  const added = namesToAdd(text, names);
  if (added.length > 0) {
    // The other fields keep their text: kubeadm reads YAML 1.1, where quotes around `on` matter.
    if (Object.keys(document.toJS().apiServer ?? {}).length === 0) document.set('apiServer', document.createNode({}));
    document.setIn(['apiServer', 'certSANs'], document.createNode([...certSansIn(text), ...added]));
  }
  return document.toString({ indentSeq: false, lineWidth: 0 });
}
