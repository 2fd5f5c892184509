// Apart from record.ts, so that other commands recognise a lab without loading the exercises.
import { join } from 'node:path';
import { exists } from '../core/files/file.ts';
import { clusterDir } from '../machines/local/index.ts';

export const labRecordPath = (cluster: string): string => join(clusterDir(cluster), 'lab.json');

export const isLab = (cluster: string): Promise<boolean> => exists(labRecordPath(cluster));
