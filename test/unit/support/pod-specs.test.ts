import { writeFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { silentContext } from '../../../src/core/context.ts';
import { Collection } from '../../../src/support/collection.ts';
import { learnFromHost } from '../../../src/support/from-host.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';

const START = '2026-11-20T12:00:00.000001+0000 w1 kubelet[7]: ';
const ERROR = `${START}E1120 12:00:00.000001       7 log.go:32] `;
const NEXT = `${START}I1120 12:00:01.000001       7 kubelet.go:1] "Node became ready"`;

function cleaned(log: string, ...containers: object[]): string {
  const collection = new Collection(silentContext());
  const all = containers.map((one) => ({ name: 'db', ...one }));
  collection.specs.learn({ metadata: { name: 'db-0', namespace: 'shop' }, spec: { containers: all } }, false);
  collection.add('journal/kubelet.log', log);
  return collection.clean().files.get('journal/kubelet.log') ?? '';
}

describe('a log entry about a deleted pod', () => {
  it.each([
    '"ExecSync cmd from runtime service failed" err="rpc error" containerID="ab" cmd=["redis-cli","-a","hunter"]',
    '"Probe failed" probeType="Readiness" pod="shop/db-0" output="Get \\"http://10.42.0.5/ready?k=hunter\\": EOF"',
    `"Probe failed" pod="shop/db-0" output=<\n${START}\tlogin with hunter\n${START}\tI1120 12:00:00.1 hunter\n${START} >`,
    '"Failed to execute PostStartHook" err="command \'sh -c hunter\' exited with 1: " pod="shop/db-0"',
    '"Error syncing pod, skipping" err="failed to \\"StartContainer\\" with PostStartHookError: \\"Exec lifecycle hook ([hunter])',
    '"Unhandled Error" err="container &Container{Name:db,Image:a,Command:[hunter],Args:[]} start failed"',
    `"Unhandled Error" err=<\n${START}\tcontainer &Container{Name:db,Command:[sh -c a\n${START}\thunter]}\n${START} >`,
    '"StartContainer from runtime service failed" err="runc create failed: exec: \\"hunter\\": executable file not found"',
    'level=info msg="Exec for \\"ab\\" with command [hunter], tty false and stdin false"',
  ])('loses the password in %s', (line) => {
    const text = cleaned(`${ERROR}${line}\n${NEXT}\n`);
    expect(text).not.toContain('hunter');
    expect(text).toContain('[redacted]');
    expect(text.split('\n').slice(-2), 'the next log entry is intact').toEqual([NEXT, '']);
  });

  it('still says whose probe failed, and how', () => {
    const line =
      '"Probe failed" probeType="Readiness" pod="kube-system/etcd-cp1" output="HTTP probe failed with statuscode: 503"';
    expect(cleaned(line)).toBe(
      '"Probe failed" [redacted] probeType="Readiness" pod="kube-system/etcd-cp1" HTTP probe failed with statuscode: 503',
    );
  });
});

it('a log loses the free text of a pod that exists, and keeps its ordinary words and its names', () => {
  const container = {
    command: ['sh', '-c', 'echo failed; login -a changeit -pCanary7x'],
    env: [
      { name: 'MODE', value: 'swordfish' },
      { name: 'SELF', value: 'db-0' },
    ],
    workingDir: '/srv/customer-one',
  };
  const log = 'failed: shop/db-0 said [login -a changeit], "swordfish", -pCanary7x and /rootfs/srv/customer-one';
  expect(cleaned(log, container)).toBe(
    'failed: shop/db-0 said [login -a [redacted]], "[redacted]", [redacted] and /rootfs/srv/[redacted]',
  );
});

it("a missing file of an add-on is named, and hides none of the add-on's others", async () => {
  const directory = await mkdtemp(join(tmpdir(), 'quorate-support-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  writeFileSync(join(directory, 'values.yaml'), 'password: plain-words\n');
  const addons = [{ name: 'shop', chart: './missing', valuesFiles: ['missing.yaml', 'values.yaml'] }];
  const collection = new Collection(silentContext());
  await learnFromHost(collection, makeSpec({ overrides: { addons, file: join(directory, 'cluster.yaml') } }));
  expect(collection.secrets.find('plain-words')).not.toEqual([]);
  expect(collection.clean().unread).toMatchObject([{ what: 'missing.yaml, to search for its secrets' }]);
});
