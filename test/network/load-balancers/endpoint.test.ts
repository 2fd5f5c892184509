// HAProxy and keepalived are reloaded through the stages of an endpoint change, in a network of their own.
import { expect, it, onTestFinished } from 'vitest';
import { debianCodename } from '../../../src/machines/packages/debian.ts';
import { haproxy, haproxyConfig } from '../../../src/node/load-balancers/haproxy.ts';
import { keepalivedConfig } from '../../../src/node/load-balancers/keepalived.ts';
import { createCa } from '../../../src/pki/certificate.ts';
import { certificatePath } from '../../../src/pki/names.ts';
import { parseSpec } from '../../../src/spec/load.ts';
import { Userland } from '../../support/hosts/userland.ts';
import { VERSION } from '../../support/versions.ts';
import { filesOn, machineOf, makeFacts } from '../../unit/node/helpers.ts';

const STAGES: readonly (readonly [fields: string, served: string])[] = [
  ['controlPlaneEndpoint: 10.88.0.10', '10.88.0.10:6443'],
  ['controlPlaneEndpoint: 10.88.0.9, previousEndpoints: [10.88.0.10]', '10.88.0.10:6443 10.88.0.9:6443'],
  ['controlPlaneEndpoint: 10.88.0.9', '10.88.0.9:6443'],
  ['controlPlaneEndpoint: "10.88.0.9:7443", previousEndpoints: [10.88.0.9]', '10.88.0.9:6443 10.88.0.9:7443'],
  ['controlPlaneEndpoint: "10.88.0.9:7443"', '10.88.0.9:7443'],
  [
    'controlPlaneEndpoint: 10.88.0.5, loadBalancer: { type: external }, previousEndpoints: [{ endpoint: "10.88.0.9:7443", type: haproxy }]',
    '10.88.0.9:7443',
  ],
];

/** Arguments: what each stage serves. Prints the virtual IPs as they come and go. */
const RUN = `ip -4 monitor address | sed -un 's/^\\(Deleted\\)\\?.*inet \\([0-9.]*\\).*/\\1 \\2/p' >> /log &
held() { ip -o -4 address show dev eth0 | grep -o '[0-9.]*/32' | cut -d/ -f1 | sort | xargs; }
listening() { ss -Hltn | awk '{ print $4 }' | sort | xargs; }
stage=0
for served; do
  cp /stages/$stage/haproxy.cfg /stages/$stage/keepalived.conf /etc/
  if [ $stage = 0 ]; then
    haproxy -W -f /etc/haproxy.cfg >/dev/null 2>&1 & proxy=$!
    keepalived -nl -f /etc/keepalived.conf > /vrrp 2>&1 & vrrp=$!
  else
    kill -USR2 $proxy; kill -HUP $vrrp
    until [ "$(grep -c 'Reload complete' /vrrp)" = $stage ]; do sleep 0.2; done
  fi
  vips=$(printf '%s\\n' $served | cut -d: -f1 | sort -u | xargs)
  until [ "$(listening) $(held)" = "$served $vips" ]; do sleep 0.2; done
  stage=$((stage + 1))
done
until [ "$(wc -l < /log)" -ge 5 ]; do sleep 0.2; done
cat /log`;

it('serves old and new side by side, and drops a virtual IP only when it ends or its first port does', async () => {
  const userland = await Userland.of(await debianCodename(undefined));
  onTestFinished(() => userland.remove());
  const facts = makeFacts({ nofileHard: 1_024, interface: 'eth0' });
  const machines = 'machines: [{ name: cp1, role: control-plane, ssh: { host: 10.88.0.11 } }]';
  for (const [stage, [fields]] of STAGES.entries()) {
    const head = 'apiVersion: quorate/v1alpha1\nkind: Cluster\nmetadata: { name: demo }';
    const { spec } = parseSpec(`${head}\nspec: { kubernetesVersion: ${VERSION}, ${fields}, ${machines} }`);
    const machine = machineOf(spec, 'cp1');
    await userland.write([
      ...filesOn(spec, machine, haproxy),
      { path: `/stages/${stage}/haproxy.cfg`, content: haproxyConfig(spec, facts), mode: 0o644 },
      { path: `/stages/${stage}/keepalived.conf`, content: keepalivedConfig(spec, machine, facts), mode: 0o644 },
      { path: certificatePath('ca'), content: (await createCa('kubernetes', Date.now())).certificate, mode: 0o644 },
    ]);
  }
  const { said } = await userland.run([
    'timeout',
    '300',
    'sh',
    '-c',
    RUN,
    'run',
    ...STAGES.map(([, served]) => served),
  ]);
  expect(said.split('\n').map((line) => line.trim())).toEqual([
    ...['10.88.0.10', '10.88.0.9', 'Deleted 10.88.0.10'],
    ...['Deleted 10.88.0.9', '10.88.0.9'],
  ]);
});
