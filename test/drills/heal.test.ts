// The operator dies in the middle of a drill. killed.test.ts has the other kinds of fault.
import { it } from 'vitest';
import { useSharedCluster } from '../support/checks/health.ts';
import { killAndHeal } from '../support/faults/killed-drill.ts';

useSharedCluster();

it('drill heal ends the fault, and leaves nothing', () => killAndHeal('api-server-down'));
