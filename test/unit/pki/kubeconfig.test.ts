import { describe, expect, it } from 'vitest';
import { kubeletConf } from '../../../src/pki/kubeconfig.ts';

// Not real PEM: kubeconfigs carry whatever they are given.
const caBundle = 'AUTHORITY\n';

describe('kubeconfigs', () => {
  it('point a kubelet at the certificate that it rotates', async () => {
    const file = kubeletConf({ clusterName: 'demo', nodeName: 'cp1', server: 'https://10.87.0.11:6443', caBundle });
    expect(file).toMatchObject({ path: '/etc/kubernetes/kubelet.conf', mode: 0o600 });
    await expect(file.content).toMatchFileSnapshot('../../golden/pki/kubelet.conf');
  });
});
