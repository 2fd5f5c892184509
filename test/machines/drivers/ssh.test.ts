import { rmSync } from 'node:fs';
import { afterAll, describe } from 'vitest';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { machineContract } from './machine-contract.ts';
import { sshBehaviour } from './ssh-behaviour.ts';
import { sshConfiguration } from './ssh-configuration.ts';
import { makeLab, sshSubject } from './ssh-subject.ts';

describe('over SSH', () => {
  const lab = makeLab();
  const spec = (name: string, prefix: string) =>
    makeSpec({ name, prefix, driver: 'local', controlPlanes: 1, workers: 1 });
  afterAll(() => {
    delete process.env.QUORATE_SSH_CONFIG;
    rmSync(lab.directory, { recursive: true, force: true });
  });

  describe('machine contract: ssh', () => {
    machineContract({ spec: spec('ct-ssh', '10.88.24'), makeDriver: () => sshSubject(lab) });
  });

  describe('ssh driver', () => {
    sshBehaviour(lab, spec('ct-sshd', '10.88.25'));
  });

  describe("the user's SSH configuration", () => {
    sshConfiguration(lab, spec('ct-sshc', '10.88.25'));
  });
});
