// Rarer faults: hosts that half work, fence devices that fail, and addresses that change.
import { runSteps } from '../run-steps.ts';
import { MONITORED } from './monitored.ts';
import { apiRepair } from './steps/api-repair.ts';
import { allDisksHang, lyingDevice, secondDevice } from './steps/fencing.ts';
import { halfDead } from './steps/half-dead.ts';
import { moveHost, restoreElsewhere, swapped } from './steps/move.ts';
import { nodeRepair } from './steps/node-repair.ts';
import { peers } from './steps/peers.ts';
import { poweroff } from './steps/shutdown.ts';

runSteps('life/operations/faults', MONITORED, [
  peers,
  nodeRepair,
  apiRepair,
  ...halfDead,
  lyingDevice,
  secondDevice,
  allDisksHang,
  poweroff,
  swapped,
  moveHost,
  // Earlier steps expect the hosts in their first subnet.
  restoreElsewhere,
]);
