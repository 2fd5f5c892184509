// Recognises files of other tools, to report one clear error instead of many field errors.
import { FILE_LIMITS } from '../../core/files/limits.ts';
import { ALL_ALIASES, readYaml } from '../../core/formats/read-yaml.ts';
import { type Fields, isMap, isScalar, ownValue } from '../yaml/values.ts';

export interface OtherToolFile {
  /** Printed after `cluster.yaml is `. */
  readonly what: string;
  readonly hint: string;
}

interface Format extends OtherToolFile {
  readonly matches: (document: Fields) => boolean;
}

const GUIDE = 'docs/get-started/coming-from-kubeadm.md';
const translate = (parts: string): string => `run quorate init -f new.yaml, and copy ${parts}: ${GUIDE}`;
const HOSTS = translate('your hosts to spec.machines');

const ofGroup = (pattern: RegExp) => (document: Fields) => pattern.test(textOf(document.apiVersion));
const ofKind = (kind: string) => (document: Fields) => document.kind === kind;
const hasKey = (pattern: RegExp) => (document: Fields) =>
  document.apiVersion === undefined && Object.keys(document).some((key) => pattern.test(key));
const textOf = (value: unknown): string => (isScalar(value) ? String(value) : '');

function tool(what: string, matches: Format['matches'], hint: string = HOSTS): Format {
  return { what, matches, hint };
}

/** Documents that cluster.yaml has a field for, by their kind. */
const FIELDS: Readonly<Record<string, string>> = {
  KubeletConfiguration: 'spec.kubelet',
  KubeProxyConfiguration: 'spec.kubeProxy',
  KubeSchedulerConfiguration: 'spec.scheduler.configuration',
  AuthenticationConfiguration: 'spec.apiServer.authentication',
  AdmissionConfiguration: 'spec.apiServer.admission',
};
const AUDIT_POLICY = 'spec.apiServer.auditPolicy';
const isAuditPolicy = ofGroup(/^audit\.k8s\.io\//);
const inField = (field: string): string => `put its fields below ${field} of a cluster.yaml: docs/guides/settings.md`;

const RANCHER_KEYS =
  /^(?:server|token|token-file|agent-token|tls-san|cluster-init|cluster-cidr|service-cidr|cni|disable|profile|node-(?:name|ip|label|taint)|write-kubeconfig-mode|flannel-backend|etcd-snapshot-.+|(?:kube.+|etcd)-arg)\+?$/;
/** A patch has only some of these keys. */
const TALOS_FIELDS = [
  ...['type', 'token', 'install', 'network', 'kubelet'].map((field) => ['machine', field]),
  ...['controlPlane', 'clusterName', 'apiServer', 'network', 'proxy'].map((field) => ['cluster', field]),
];
const KUBESPRAY_GROUPS = /\b(?:kube[_-](?:control_plane|master|node)|k8s[_-]cluster)\b/;
const INVENTORY = tool(
  'a kubespray inventory',
  (document) => hasKey(/^all$|^kube[_-]/)(document) && KUBESPRAY_GROUPS.test(JSON.stringify(document)),
);

/** The first entry that matches any document wins, because such files also contain ordinary objects. */
const FORMATS: readonly Format[] = [
  tool(
    'a Cluster API manifest',
    ofGroup(/(?:^|\.)cluster\.x-k8s\.io\//),
    `quorate does not create cloud machines: make them with Terraform (docs/guides/terraform.md), or ${HOSTS}`,
  ),
  tool(
    'a kind configuration',
    ofGroup(/^kind\.(?:x-k8s|sigs\.k8s)\.io\//),
    'for a cluster on this host, run: quorate init -f new.yaml',
  ),
  tool('a k3d configuration', ofGroup(/^k3d\.io\//), 'for a cluster on this host, run: quorate init -f new.yaml'),
  tool('a kubeadm configuration', ofGroup(/^kubeadm\.k8s\.io\//), translate('your settings into it')),
  tool('a k0sctl configuration', ofGroup(/^k0sctl\.k0sproject\.io\//)),
  tool('a k0s configuration', ofGroup(/^k0s\.k0sproject\.io\//), translate('your settings into it')),
  tool('a KubeOne configuration', ofGroup(/^kubeone\.(?:k8c\.)?io\//)),
  tool('a KubeKey configuration', ofGroup(/^kubekey\.kubesphere\.io\//)),
  tool('a kOps configuration', ofGroup(/^kops(?:\.k8s\.io)?\//), 'for a cluster on AWS, see docs/guides/aws.md'),
  tool('an eksctl configuration', ofGroup(/^eksctl\.io\//), 'for a cluster on AWS, see docs/guides/aws.md'),
  tool(
    'a Talos machine configuration',
    (document) => hasKey(/^(?:machine|cluster)$/)(document) && TALOS_FIELDS.some((path) => ownValue(document, path)),
    translate('your settings into it'),
  ),
  tool('a talhelper configuration for Talos', hasKey(/^talosVersion$/)),
  tool(
    'a kubeconfig',
    (document) => Array.isArray(document.clusters) && ('contexts' in document || document.kind === 'Config'),
    'kubectl reads it with --kubeconfig; quorate needs the file that the cluster was built from, or a new one: quorate init',
  ),
  INVENTORY,
  tool(
    'a kubespray variables file',
    hasKey(/^kube_(?:version|network_plugin|pods_subnet|service_addresses|proxy_mode)$/),
    translate('your settings into it'),
  ),
  tool(
    'an RKE cluster.yml',
    (document) => hasKey(/^nodes$/)(document) && ownValue(document, ['nodes', 0, 'address']) !== undefined,
  ),
  tool('an RKE2 or k3s config.yaml', hasKey(RANCHER_KEYS), translate('your settings into it')),
  ...Object.entries(FIELDS).map(([kind, field]) => tool(`Kubernetes' ${kind}`, ofKind(kind), inField(field))),
  tool('an audit policy', isAuditPolicy, inField(AUDIT_POLICY)),
  tool('output of kubectl', ofKind('List'), 'to assess that cluster, run: quorate assess --from FILE'),
  tool(
    'a Kubernetes manifest',
    ({ apiVersion, kind }) =>
      typeof apiVersion === 'string' && typeof kind === 'string' && (kind !== 'Cluster' || /\..*\//.test(apiVersion)),
    'to apply it to a cluster, run: quorate kubectl apply -f FILE',
  ),
];

/** Also matches a policy whose apiVersion is wrong or missing. */
function isOurs(document: Fields): boolean {
  const has = (field: string) => ownValue(document.spec ?? (document.apiVersion ? {} : document), [field]);
  return (
    /^quorate/i.test(textOf(document.apiVersion)) ||
    Array.isArray(has('machines')) ||
    typeof has('controlPlaneEndpoint') === 'string'
  );
}

function documentsOf(text: string): readonly Fields[] {
  return readYaml(text, FILE_LIMITS.cluster).documents.flatMap((document) => {
    try {
      const value: unknown = document.toJS(ALL_ALIASES);
      return isMap(value) ? [value] : [];
    } catch {
      // Templates such as *NAME are aliases without an anchor.
      return [];
    }
  });
}

/** Undefined for a cluster.yaml, even an invalid one, and for an unrecognised file. */
export function detectOtherToolFile(text: string): OtherToolFile | undefined {
  if (/^\W*apiVersion\W+quorate/m.test(text)) return undefined;
  const documents = documentsOf(text);
  if (documents.some(isOurs)) return undefined;
  const isIni = text.split('\n').some((line) => /^\[[\w:-]+\]\s*$/.test(line) && KUBESPRAY_GROUPS.test(line));
  return isIni ? INVENTORY : FORMATS.find(({ matches }) => documents.some(matches));
}

/** Where the other documents of a cluster.yaml belong. */
export function extraDocumentsHint(text: string): string {
  const moves = documentsOf(text).flatMap((document) => {
    const kind = textOf(document.kind);
    const field = isAuditPolicy(document) ? AUDIT_POLICY : ownValue(FIELDS, [kind]);
    return field === undefined ? [] : [`the fields of ${kind} to ${field}, `];
  });
  return `keep one document in this file: move ${moves.join('')}${moves.length > 0 ? 'and ' : ''}other documents to files of their own`;
}
