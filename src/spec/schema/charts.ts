// spec.addons: Helm charts and manifests that `up` applies.
import * as z from 'zod';
import { DEFAULT_ADDON_TIMEOUT } from '../settings/charts.ts';
import { fieldDocs, label, patternString, text } from './field.ts';

/** Helm's limit for the name of a release. */
const NAME = /^[a-z0-9]([-a-z0-9]{0,51}[a-z0-9])?$/;
const REPOSITORY = /^(https?|oci):\/\/[A-Za-z0-9.-]+(:[0-9]{1,5})?(\/[A-Za-z0-9._~%+=:-]*)*$/;
const VERSION = /^v?[0-9]+\.[0-9]+\.[0-9]+(-[0-9A-Za-z.-]+)?(\+[0-9A-Za-z.-]+)?$/;

const flag = (description: string) => fieldDocs(z.boolean().optional(), description, true);

const chart = {
  chart: fieldDocs(
    text().optional(),
    'The name of a chart in repository, an oci:// reference, or the path of a directory or .tgz file. Paths in an ' +
      'entry are relative to cluster.yaml.',
    'cert-manager',
  ),
  repository: fieldDocs(
    patternString(REPOSITORY, 'is not the URL of a chart repository (https://HOST/PATH or oci://HOST/PATH)').optional(),
    'URL of the chart repository.',
    'https://charts.jetstack.io',
  ),
  version: fieldDocs(
    patternString(VERSION, 'is not an exact chart version (MAJOR.MINOR.PATCH)').optional(),
    'Exact version of a chart from a repository or registry.',
    'v1.19.1',
  ),
  valuesFiles: fieldDocs(z.array(text()).optional(), 'Files with values. Later files override earlier ones.', [
    'values/cert-manager.yaml',
  ]),
  values: fieldDocs(z.record(z.string(), z.unknown()).optional(), 'Values, which override those of valuesFiles.', {
    replicaCount: 2,
  }),
  valuesOmitted: flag(
    'Stands for values in the copies of cluster.yaml on control planes and in backups. up leaves such a release as it is.',
  ),
  credentialsFile: fieldDocs(
    text().optional(),
    'File with the password for the host of the repository, as docker login writes it. It stays on this host.',
    '~/charts-auth.json',
  ),
  caFile: fieldDocs(
    text().optional(),
    'File with the CA certificate of the repository, in PEM form.',
    '~/charts-ca.crt',
  ),
  plainHTTP: flag('true: the OCI registry has no TLS.'),
};

export const addon = z.strictObject({
  name: fieldDocs(
    patternString(NAME, 'is not a valid name: lower-case letters, digits and -, at most 53 characters'),
    'Name of the entry, and of its Helm release.',
    'cert-manager',
  ),
  namespace: fieldDocs(
    label().optional(),
    'Namespace of the release, or of objects that name none. It is created, and never deleted. Default: the name of ' +
      'the entry for a chart, default for manifests.',
    'cert-manager',
  ),
  ...chart,
  manifests: fieldDocs(
    z.array(text()).optional(),
    'Instead of a chart: YAML or JSON files, or directories with such files.',
    ['manifests/issuers.yaml'],
  ),
  timeout: fieldDocs(
    patternString(/^[1-9][0-9]{0,4}[smh]$/, 'is not a duration in s, m or h').optional(),
    `How long the entry may take to become ready. Default: ${DEFAULT_ADDON_TIMEOUT}.`,
    '10m',
  ),
  podSecurity: fieldDocs(
    z.enum(['restricted', 'baseline', 'privileged']).optional(),
    'The Pod Security level that the namespace enforces.',
    'privileged',
  ),
  podNetwork: flag('true: the entry is the pod network of a cluster with cni: none. up waits until every node has it.'),
  takeOver: flag('true: up may change a release or objects of the same name that quorate did not install.'),
  handOver: flag(
    'true: up installs the entry if it is missing, and then never changes or removes it. For Argo CD and Flux.',
  ),
});
