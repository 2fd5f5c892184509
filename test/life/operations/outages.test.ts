// Zones, data and the whole site are lost, and return.
import { runSteps } from '../run-steps.ts';
import { MONITORED } from './monitored.ts';
import { hungDisk } from './steps/fencing.ts';
import { restore, twoZones, zone } from './steps/losses.ts';
import { moveSite } from './steps/move.ts';
import { shutdown } from './steps/shutdown.ts';

// The move is last, because other steps expect the hosts in their first subnet.
runSteps('life/operations/outages', MONITORED, [zone, twoZones, restore, hungDisk, shutdown, moveSite]);
