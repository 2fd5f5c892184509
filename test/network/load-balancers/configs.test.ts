// The load balancers come from the image of local machines, so none of them is installed or started on this host.
import { afterAll, beforeAll } from 'vitest';
import { debianCodename } from '../../../src/machines/packages/debian.ts';
import { describeBalancerConfigs } from '../../support/checks/balancer-configs.ts';
import { Userland } from '../../support/hosts/userland.ts';

let userland: Userland;
beforeAll(async () => {
  userland = await Userland.of(await debianCodename(undefined));
});
afterAll(() => userland?.remove());

describeBalancerConfigs(() => userland);
