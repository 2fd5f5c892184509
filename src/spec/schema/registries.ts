// spec.registries: where the machines get container images from.
import * as z from 'zod';
import * as syntax from '../syntax.ts';
import { fieldDocs, patternString, text } from './field.ts';

const mirror = patternString(syntax.MIRROR_URL, 'is not the URL of a mirror (https://HOST[:PORT][/PATH])');

export const registries = z.strictObject({
  default: fieldDocs(
    patternString(syntax.REGISTRY_PREFIX, 'is not a registry (HOST[:PORT][/PATH], without https://)').optional(),
    "Registry that has copies of quorate's own images. registry.example.com/k8s serves registry.k8s.io/coredns/coredns as " +
      'registry.example.com/k8s/coredns/coredns. Both this host and the machines pull them from this registry. Manifests keep ' +
      "upstream's names.",
    'registry.example.com/k8s',
  ),
  mirrors: fieldDocs(
    z
      .record(z.string(), fieldDocs(z.array(mirror), 'Mirrors, tried in order.', ['https://mirror.example.com']))
      .optional(),
    'Mirrors of registries. containerd tries them in order, then the registry itself. A path below /v2/ is the root of ' +
      "the mirror's API, as in Harbor: https://harbor.example.com/v2/hub.",
    { 'docker.io': ['https://mirror.example.com'] },
  ),
  /** In the format of Docker's config.json. */
  credentialsFile: fieldDocs(
    text().optional(),
    "File on the operator's host with registry credentials, as docker login writes it. Nodes get the credentials of the " +
      'registries that cluster.yaml names, readable only by root.',
    '~/.docker/config.json',
  ),
  credentialsFor: fieldDocs(
    z.array(text()).optional(),
    'Registries whose credentials the nodes get, besides default, the mirrors and those in caFiles. Required if ' +
      'credentialsFile has credentials of any other registry; [] gives the nodes none of those.',
    ['ghcr.io'],
  ),
  caFiles: fieldDocs(
    z.record(z.string(), fieldDocs(text(), 'File with certificates in PEM form.', '~/registry-ca.crt')).optional(),
    "Files on the operator's host with the CA certificates of registries and mirrors. Default: the CAs that each machine " +
      'trusts.',
    { 'registry.example.com': '~/registry-ca.crt' },
  ),
});
