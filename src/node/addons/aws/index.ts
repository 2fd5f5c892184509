// Upstream's controllers for AWS. Nodes pull their images when the pods start; quorate does not preload them.
import type { ClusterSpec } from '../../../spec/types.ts';
import type { KubeObject } from '../../object.ts';
import { controllerManagerObjects } from './controller-manager.ts';
import { volumeObjects } from './volumes.ts';

export function awsObjects(spec: ClusterSpec): readonly KubeObject[] {
  return [...controllerManagerObjects(spec), ...(spec.cloud?.volumes === false ? [] : volumeObjects(spec))];
}
