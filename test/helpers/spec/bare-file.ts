// A cluster.yaml that names only its machines and its endpoint, as data.

export const CONTROL_PLANES: readonly string[] = ['cp1', 'cp2', 'cp3'];

export function bareFile(
  driver: 'local' | 'ssh',
  fields: object = {},
  names: readonly string[] = [...CONTROL_PLANES, 'w1', 'w2'],
) {
  const machines = names.map((name, index) => {
    const address = `10.87.0.${11 + index}`;
    const role = name.startsWith('cp') ? 'control-plane' : 'worker';
    return { name, role, ...(driver === 'ssh' ? { ssh: { host: address } } : { address, local: {} }) };
  });
  return {
    apiVersion: 'quorate/v1alpha1',
    kind: 'Cluster',
    metadata: { name: 'demo' },
    spec: { kubernetesVersion: 'v1.37.3', controlPlaneEndpoint: '10.87.0.10', ...fields, machines },
  };
}
