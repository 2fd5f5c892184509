// A release's keepalived with quorate's files, in front of its NGINX, on a machine whose network is late.
import { beforeAll, describe, expect, it } from 'vitest';
import { FACTS_SCRIPT, parseMachineFacts } from '../../../src/cluster/machines/machine-facts.ts';
import { dropInPath } from '../../../src/node/component.ts';
import type { MachineFacts } from '../../../src/node/facts/facts.ts';
import { isKeepalivedInFault } from '../../../src/node/load-balancers/keepalived.ts';
import { VRRP_STATE_DIR } from '../../../src/node/paths.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import type { Userland } from '../../support/hosts/userland.ts';
import { everyFile, machineOf, makeFacts } from '../../unit/node/helpers.ts';

const spec = makeSpec({ driver: 'ssh', overrides: { loadBalancer: { type: 'nginx' } } });
const machine = machineOf(spec, 'cp1');
const { vip = '' } = spec.endpoint;
const UNIT = 'keepalived.service';

const FUNCTIONS = `await() {
  for _ in $(seq 600); do ! grep -qsE "$1" "$2" || return 0; sleep 0.2; done
  echo "$2 lacks $1"; cat /run/log; exit 1
}
await_state() { await "^$1" ${VRRP_STATE_DIR}/${vip}; }
start_keepalived() { keepalived -n -l >> /run/log 2>&1 & }
start_unit() { { until sed -n 's/^ExecStartPre=//p' ${dropInPath(UNIT)} | sh; do sleep 1; done; start_keepalived; } >> /run/log & }
# Only for NGINX: a machine with HAProxy lacks this setting, which would hide the fault.
start_nginx() {
  echo 1 > /proc/sys/net/ipv4/ip_nonlocal_bind
  nginx 2>> /run/log
  echo 0 > /proc/sys/net/ipv4/ip_nonlocal_bind
}`;

const ADD_INTERFACE = 'ip link add eth0 type veth peer name other; ip link set other up; ip link set eth0 up';

/** Declares the tests. `userland` is called once they run. */
export function describeKeepalived(userland: () => Userland): void {
  async function factsAfter(steps: string): Promise<MachineFacts> {
    const script = `${FUNCTIONS}\n${steps}\nsh -c "$0" facts -- 2> /dev/null`;
    const { exitCode, said } = await userland().run(['sh', '-eu', '-c', script, FACTS_SCRIPT]);
    expect(exitCode, said).toBe(0);
    const facts = parseMachineFacts(said, machine.address, { fromMs: 0, toMs: Date.now() });
    // systemd does not run here.
    return { ...facts, units: { [UNIT]: { active: true, enabled: true, activeSinceMs: 0, state: 'active' } } };
  }

  describe('keepalived', () => {
    beforeAll(() => userland().write(everyFile(spec, machine, makeFacts({ nofileHard: 4096 }))));

    it.each([
      ['address', 'ip address flush dev eth0', ''],
      ['interface', 'ip link delete eth0', ADD_INTERFACE],
    ])('takes the virtual IP after a late %s', async (_what, remove, restore) => {
      const facts = await factsAfter(`${remove}; start_nginx; start_unit
await 'waiting for the address|FAULT|Stopped' /run/log
${restore}
ip address add ${machine.address}/24 dev eth0
await_state MASTER`);
      expect(facts.addresses).toContain(vip);
      expect(facts.lacksVrrpSocket).toBeUndefined();
    });

    it('is seen in FAULT until its load balancer works', async () => {
      const fault = 'start_unit; await_state FAULT';
      expect(isKeepalivedInFault(spec, await factsAfter(fault))).toBe(true);
      expect((await factsAfter(`${fault}; start_nginx; await_state MASTER`)).vrrpStates).toEqual({ [vip]: 'MASTER' });
    });

    it('is seen in FAULT without a recorded state, if it could not bind the address', async () => {
      // Since 2.3.3, keepalived binds a missing address too.
      const facts = await factsAfter(`ip address flush dev eth0; start_nginx; start_keepalived
await_state '(FAULT|MASTER)'`);
      expect(isKeepalivedInFault(spec, { ...facts, vrrpStates: {} })).toBe(facts.vrrpStates?.[vip] === 'FAULT');
    });
  });
}
