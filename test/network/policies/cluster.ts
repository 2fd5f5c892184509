// The cluster of the fixture `policies`: built before the first file, removed after the last one.
import { clusterFile } from '../../support/clusters.ts';
import { buildShared } from '../../support/suite-cluster.ts';

export const setup = () => buildShared('policies', clusterFile('policies'));
