// Planned changes and repairs.
import { runSteps } from '../run-steps.ts';
import { MONITORED } from './monitored.ts';
import { drain, reboot, setting } from './steps/changes.ts';
import { replace, worker } from './steps/machines.ts';
import { forbiddenEdit, repair } from './steps/repairs.ts';

runSteps('life/operations/changes', MONITORED, [drain, setting, worker, replace, reboot, repair, forbiddenEdit]);
