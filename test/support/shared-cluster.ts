// The cluster that the files of a fixture share: built before the first one, removed after the last one.
import { CLUSTER, CLUSTER_FILE } from './cli.ts';
import { buildShared } from './suite-cluster.ts';

export const setup = () => buildShared(CLUSTER, CLUSTER_FILE);
