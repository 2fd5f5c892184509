// Commands from guides about highly available Kubernetes. requirements.test.ts runs each one on a control plane.
import type { RequirementCommand } from './command.ts';
import { TEXT_1 } from './text-1.ts';
import { TEXT_3 } from './text-3.ts';

export type { RequirementCommand } from './command.ts';

export const REQUIREMENT_COMMANDS: readonly RequirementCommand[] = [...TEXT_1, ...TEXT_3];
