import { describe } from 'vitest';
import { createLocalDriver } from '../../../src/machines/local/index.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { machineContract } from './machine-contract.ts';

describe('machine contract: local', () => {
  machineContract({
    spec: makeSpec({ name: 'ct-local', prefix: '10.88.11', driver: 'local', controlPlanes: 1, workers: 1 }),
    makeDriver: () => createLocalDriver(),
  });
});
