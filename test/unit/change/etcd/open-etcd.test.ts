// What the etcd commands say when they reach no member.

import { expect, it } from 'vitest';
import { inspectEtcd } from '../../../../src/change/etcd/open-etcd.ts';
import { QuorateError } from '../../../../src/core/errors.ts';
import type { Fleet } from '../../../../src/machines/fleet.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

it('neither calls the quorum lost nor suggests a restore when the machines are unreachable', async () => {
  const spec = makeSpec();
  const machines = spec.machines.map((machine) => ({
    ...machine,
    exec: () => Promise.reject(new QuorateError('MACHINE_UNREACHABLE', 'no route')),
  }));
  const machine = (name: string) => machines.find((one) => one.name === name);
  const fleet = { spec, machines, machine, provider: {} } as unknown as Fleet;
  await expect(inspectEtcd(recordingContext(), fleet)).rejects.toMatchObject({
    code: 'ETCD_UNAVAILABLE',
    message: 'no etcd member responds\n  cp1: no route\n  cp2: no route\n  cp3: no route',
    hint: 'run: quorate diagnose',
  });
});
