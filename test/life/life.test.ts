// The production guide's cluster through its years: Cilium, policies, the gateway, an attached volume and a webhook.
import { PRODUCTION } from './production.ts';
import { runSteps } from './run-steps.ts';
import { blackout, shutdown } from './steps/cold-starts.ts';
import { reboot, replace, upgrade } from './steps/maintenance.ts';
import { restore } from './steps/moved-volume.ts';
import { powerCut } from './steps/power-cut.ts';

runSteps('life/life', PRODUCTION, [reboot, powerCut, replace, restore, shutdown, blackout, upgrade]);
