import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { releaseMachine } from '../../../src/change/kubeadm/release-machine.ts';
import { silentContext } from '../../../src/core/context.ts';
import type { Fleet } from '../../../src/machines/fleet.ts';
import { componentsOn } from '../../../src/node/catalogue.ts';
import { ADDED_PACKAGES_PATH } from '../../../src/node/host/adoption.ts';
import { ADOPTED_PATH, TOOLS_DIR, WRITTEN_DIR } from '../../../src/node/paths.ts';
import type { ClusterSpec } from '../../../src/spec/types.ts';
import { RootedMachine } from '../../helpers/machines/rooted-machine.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { filesFrom, nodeInput } from '../../helpers/system/files.ts';
import { kubeadmControlPlane } from '../../support/hosts/layouts.ts';
import { machineOf, makeFacts } from '../node/helpers.ts';

const adopted = {
  id: '0b6f3c1e-5a52-4c0e-9d57-2f1f6f0c8a11',
  ca: `sha256:${'a'.repeat(64)}`,
  level: 'manage',
} as const;
const SPEC = makeSpec({ driver: 'ssh', overrides: { adopted, loadBalancer: { type: 'external' } } });
const OWNERS = ['/etc/kubernetes/pki/ca.key', '/var/lib/quorate/backups/one.tar.age', '/var/lib/quorate/keys/own'];

/** libjq is needed while jq is there, and the owner's program needs curl. */
const DPKG = `#!/bin/sh
for name; do :; done
[ "$name" != curl ] && { [ "$name" != libjq ] || grep -qx jq "$ROOT/units/purged"; } || exit 1
case "$1 $name" in --dry-run* | *no-such-package) ;; *) echo "$name" >> "$ROOT/units/purged" ;; esac
`;

describe('the release of a machine', () => {
  let host: RootedMachine;
  const release = (spec: ClusterSpec = SPEC) =>
    releaseMachine(silentContext(), { spec, machine: () => host.machine } as unknown as Fleet, 'cp1');

  beforeEach(() => {
    host = new RootedMachine();
    const cp1 = machineOf(SPEC, 'cp1');
    const files = filesFrom(
      componentsOn(SPEC, cp1),
      nodeInput(SPEC, cp1, makeFacts({ layout: kubeadmControlPlane() })),
    );
    for (const { path, content } of files) for (const place of [path, WRITTEN_DIR + path]) host.put(place, content);
    for (const path of [...OWNERS, `${TOOLS_DIR}/etcdctl`, '/var/lib/quorate/backup/state.json']) host.put(path, 'x');
    host.put(ADDED_PACKAGES_PATH, 'libjq\njq\ncurl\nsocat\n');
    host.put('/bin/dpkg', DPKG, 0o755);
    host.put('/bin/dpkg-query', '#!/bin/sh\nexit 1\n', 0o755);
  });
  afterEach(() => host.remove());

  it("removes every file of quorate, and keeps backups and the operator's own state", async () => {
    expect(await release()).toEqual(['the packages curl, which others need', `${host.root}/var/lib/quorate/backups`]);
    expect(Object.keys(host.files())).toEqual(OWNERS);
    expect(host.get('/units/purged')).toBe('jq\nsocat\nlibjq\n');
    expect(await release()).toEqual([]);
  });

  it('keeps socat for the load balancer', async () => {
    await release({ ...SPEC, loadBalancer: { type: 'haproxy' } });
    expect(host.get('/units/purged')).toBe('jq\nlibjq\n');
  });

  it.each([
    ['FOREIGN_MACHINE', ADOPTED_PATH],
    ['DELETE_REFUSED', '/etc/quorate/joining'],
  ])('changes nothing after %s', async (code, path) => {
    host.put(path, 'id=other\n');
    const before = host.files();
    await expect(release()).rejects.toMatchObject({ code });
    expect([host.files(), host.get('/systemctl.log')]).toEqual([before, undefined]);
  });
});
