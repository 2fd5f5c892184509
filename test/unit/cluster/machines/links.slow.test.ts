import { expect, it } from 'vitest';
import { LOSS_SCRIPT } from '../../../../src/cluster/machines/links.ts';
import { inNamespaces } from '../../../helpers/machines/namespaces.ts';
import { hasProgram } from '../../../helpers/machines/programs.ts';

const LAN = 'ip link add lan up type veth peer name port; ip link set port up; ip address add 192.0.2.1/24 dev lan';

it.runIf(hasProgram('ping'))('pings to a dead neighbour never wait for room in the send buffer', async ({ skip }) => {
  if ((await inNamespaces(LAN)).failed) skip();
  const { stdout } = await inNamespaces(`${LAN}
    ping() { command ping "$@" 2>&1; }
    set -- 192.0.2.2
    ${LOSS_SCRIPT}`);
  expect(stdout).toContain('60 packets transmitted, 0 received');
  expect(stdout).not.toContain('No buffer space');
});
