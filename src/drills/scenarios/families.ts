// Imports nothing: the dashboard's page uses it too.

/** Headings of the families, in the order of the catalogue. */
export const FAMILIES = {
  'api-server': 'API server',
  leaders: 'Leaders',
  etcd: 'etcd',
  machine: 'Machines',
  network: 'Network',
  'load-balancer': 'Load balancer',
  application: 'Applications',
  disk: 'Disks',
  certificates: 'Certificates',
  clock: 'Clocks',
  load: 'Load',
  soak: 'Soak',
} as const;
