// Settings that pass `validate`, and break a machine.

export const MIRROR_DROP_IN = {
  path: '/etc/containerd/conf.d/mirror.toml',
  content: `version = 3
[plugins.'io.containerd.cri.v1.images'.registry.mirrors.a]
endpoint = ['http://127.0.0.1:5000']
`,
} as const;

export const MISSING_RUNTIME_DROP_IN = {
  path: '/etc/containerd/conf.d/runtime.toml',
  content: `version = 3
[plugins.'io.containerd.cri.v1.runtime'.containerd]
default_runtime_name = 'crun'
[plugins.'io.containerd.cri.v1.runtime'.containerd.runtimes.crun]
runtime_type = 'io.containerd.runc.v2'
options.BinaryName = '/usr/bin/crun'
`,
} as const;

export const UNIT_DROP_IN = {
  path: '/etc/systemd/system/containerd.service.d/limits.conf',
  mode: '0644',
  content: '[Service]\nEnvironmentFile=/etc/default/absent\n',
} as const;

export const OVERSIZED_RESERVATION = { systemReserved: { memory: '900Ti' } } as const;
