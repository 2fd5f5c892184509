// The cluster of this suite: built before the first file, removed after the last one.
import { join } from 'node:path';
import { ROOT } from '../support/cli.ts';
import { buildShared } from '../support/suite-cluster.ts';

export const setup = () => buildShared('policies', join(ROOT, 'test/policies/cluster.yaml'));
