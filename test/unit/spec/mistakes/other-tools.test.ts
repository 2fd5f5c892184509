// A file of another tool is one mistake, not many.
import { existsSync } from 'node:fs';
import { expect, it } from 'vitest';
import type { QuorateError } from '../../../../src/core/errors.ts';
import { parseSpec } from '../../../../src/spec/load.ts';
import { clusterWith, problemsOf } from '../../../helpers/spec/follow-fix.ts';

const object = (apiVersion: string, kind: string) => `apiVersion: ${apiVersion}\nkind: ${kind}\n`;
const KUBELET = object('kubelet.config.k8s.io/v1beta1', 'KubeletConfiguration');

function errorOf(text: string): QuorateError {
  try {
    parseSpec(text, 'their.yaml');
  } catch (error) {
    return error as QuorateError;
  }
  return expect.fail('it is valid');
}

it.each([
  ['a kubeadm configuration', `${KUBELET}---\n${object('kubeadm.k8s.io/v1beta4', 'InitConfiguration')}`],
  ['a k0sctl configuration', `${object('k0sctl.k0sproject.io/v1beta1', 'Cluster')}spec: { hosts: [] }`],
  ['a k0s configuration', object('k0s.k0sproject.io/v1beta1', 'ClusterConfig').replaceAll('\n', '\r\n')],
  ['an RKE2 or k3s config.yaml', 'token: s3cret\ntls-san: [a]\n'],
  ['an RKE cluster.yml', 'nodes:\n  - address: 192.0.2.1\n'],
  ['a Talos machine configuration', 'version: v1alpha1\nmachine: { token: s3cret }\ncluster: {}\n'],
  ['a kind configuration', `# three nodes\n---\n${object('kind.x-k8s.io/v1alpha4', 'Cluster')}`],
  ['a KubeOne configuration', object('kubeone.k8c.io/v1beta2', 'KubeOneCluster')],
  ['a kOps configuration', object('kops.k8s.io/v1alpha2', 'Cluster')],
  ['an eksctl configuration', object('eksctl.io/v1alpha5', 'ClusterConfig')],
  [
    'a Cluster API manifest',
    `${object('v1', 'Namespace')}---\n${object('cluster.x-k8s.io/v1beta1', 'Cluster')}spec: { controlPlaneEndpoint: { host: a } }`,
  ],
  ['a kubespray inventory', 'all:\n  children:\n    kube_control_plane: { hosts: { node1: } }\n'],
  [
    'a kubespray inventory',
    '[kube_control_plane]\nnode1 ansible_host=192.0.2.1\n\n[etcd:children]\nkube_control_plane\n',
  ],
  ['a kubespray variables file', 'kube_network_plugin: calico\n'],
  ['a kubeconfig', '{"apiVersion":"v1","kind":"Config","clusters":[],"users":[{"user":{"token":"s3cret"}}]}'],
  ["Kubernetes' KubeletConfiguration", KUBELET],
  ['an audit policy', object('audit.k8s.io/v1', 'Policy')],
  ['a Kubernetes manifest', `${object('apps/v1', 'Deployment')}---\n${object('v1', 'Service')}`],
  ['a Kubernetes manifest', object('postgresql.cnpg.io/v1', 'Cluster')],
])('%s is recognised', (what, text) => {
  const { code, message, hint, data } = errorOf(text);
  expect([code, message]).toEqual(['SPEC_INVALID', `their.yaml is ${what}, not a quorate cluster.yaml`]);
  expect(data.problems).toMatchObject([{ kind: 'invalid', message, fix: hint }]);
  expect(hint).toMatch(/docs\/|quorate /);
  for (const page of hint.match(/docs\/\S+\.md/g) ?? []) expect(existsSync(page), page).toBe(true);
});

it.each(['v1', 'kubeadm.k8s.io/v1beta4', undefined])(
  'a cluster.yaml with the apiVersion %s has a slip',
  (apiVersion) => {
    expect(problemsOf({ ...clusterWith({}), apiVersion }).map(({ path }) => path)).toEqual(['apiVersion']);
  },
);

it.each(['cluster: { name: demo }', 'cni: cilium\nmachines: []', 'hello'])(
  '%j is not taken for a file of another tool',
  (text) => {
    expect(errorOf(text).message).toMatch(/^their.yaml has \d+ problem/);
  },
);
