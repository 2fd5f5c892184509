// The cluster that the files of a suite share: built before the first one, removed after the last one.
import { CLUSTER, CLUSTER_FILE } from './cli.ts';
import { buildForSuite } from './suite-cluster.ts';

export const setup = () => buildForSuite(CLUSTER, CLUSTER_FILE);
