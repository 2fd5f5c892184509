// What the rest of quorate uses of local machines.
export { createLocalDriver, type LocalOptions } from './driver.ts';
export { HOST_TOOLS, type HostTool } from './host-needs.ts';
export { bakeNodeImage } from './images/node-image.ts';
export { bridgeName, clusterDir } from './layout.ts';
export { listLocalClusters, readClusterRecord } from './records.ts';
