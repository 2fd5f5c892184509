import { APPLICATION_SCENARIOS } from './applications.ts';
import { CILIUM_SCENARIOS } from './cilium.ts';
import { CONTROL_PLANE_SCENARIOS } from './control-plane.ts';
import { ETCD_SCENARIOS } from './etcd.ts';
import { FAMILIES } from './families.ts';
import { LOAD_BALANCER_SCENARIOS } from './load-balancers.ts';
import { MACHINE_SCENARIOS } from './machines.ts';
import { NETWORK_SCENARIOS } from './network.ts';
import { QUIET_SCENARIOS } from './quiet.ts';
import type { Scenario } from './scenario.ts';
import { WORKER_SCENARIOS } from './workers.ts';

const ORDER = Object.keys(FAMILIES);

/** The catalogue, family by family. */
export const SCENARIOS: readonly Scenario[] = [
  ...CONTROL_PLANE_SCENARIOS,
  ...ETCD_SCENARIOS,
  ...MACHINE_SCENARIOS,
  ...WORKER_SCENARIOS,
  ...NETWORK_SCENARIOS,
  ...CILIUM_SCENARIOS,
  ...LOAD_BALANCER_SCENARIOS,
  ...APPLICATION_SCENARIOS,
  ...QUIET_SCENARIOS,
].sort((a, b) => ORDER.indexOf(a.family) - ORDER.indexOf(b.family));
