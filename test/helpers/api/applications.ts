import type { ApplicationSettings } from '../../../src/spec/settings/applications.ts';

/** Every setting for applications. */
export const APPLICATIONS = {
  services: { addresses: ['10.87.0.200-10.87.0.249'] },
  storage: { local: true },
  gateway: true,
  dns: { forward: { 'corp.example.com': ['192.0.2.53'] } },
  containerd: { runtimes: { crun: { binary: '/usr/bin/crun' } } },
} as const satisfies ApplicationSettings;
