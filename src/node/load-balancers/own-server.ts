// Lets a control plane bypass a load balancer that does not support hairpin connections. This serves everything
// that uses the endpoint there: kube-proxy, flannel, Cilium, kubectl. The kubelet, the controller manager and the
// scheduler have the address of their own API server anyway.

import { hostPort } from '../../core/network/host-port.ts';
import { certificatePath } from '../../pki/names.ts';
import { API_SERVER_PORT } from '../../spec/network/ports.ts';
import { type Component, type NodeInput, PLACEMENTS, unitPath } from '../component.ts';
import { scriptFile, textFile } from '../file.ts';
import { listedTableDrift, reloadAfterFlush } from '../network/network.ts';
import { LOADED_TABLES_DIR, SCRIPTS_DIR } from '../paths.ts';
import { sandbox } from '../scripts/sandbox.ts';
import { renderScript } from '../scripts/script.ts';
import preferOwnServer from './prefer-own-server.sh';

const LISTING_PATH = `${LOADED_TABLES_DIR}/ip-quorate_own_server`;
const SCRIPT_PATH = `${SCRIPTS_DIR}/prefer-own-server`;
const UNIT = 'quorate-own-server.service';

export const localApiServerRouting: Component = {
  id: 'own-server',
  part: 'balancer',
  what: 'redirect to the local API server',
  about: 'Redirects connections for the endpoint to the local API server while it is ready.',
  runsOn: {
    name: `${PLACEMENTS.controlPlanes.name}, with loadBalancer.preferLocal`,
    has: (spec, machine) =>
      spec.loadBalancer.type === 'external' &&
      spec.loadBalancer.preferLocal === true &&
      PLACEMENTS.controlPlanes.has(spec, machine),
  },
  files: [scriptFile(SCRIPT_PATH, script, { restarts: UNIT }), textFile(unitPath(UNIT), unit), reloadAfterFlush(UNIT)],
  units: [UNIT],
  drift: (_spec, _machine, facts) => listedTableDrift('ip quorate_own_server', facts),
  change: 'in place',
  retires: true,
};

function script({ spec, machine }: NodeInput): string {
  return renderScript(preferOwnServer, {
    OWN_SERVER: hostPort(machine.address, API_SERVER_PORT),
    ENDPOINT_HOST: spec.endpoint.host,
    ENDPOINT_PORT: spec.endpoint.port,
    AUTHORITY_PATH: certificatePath('ca'),
  });
}

function unit(): string {
  return `[Unit]
Description=quorate: prefer the API server of this machine
StartLimitIntervalSec=0

[Service]
ExecStart=${SCRIPT_PATH} ${LISTING_PATH}
ExecStopPost=-/bin/rm -f ${LISTING_PATH}
ExecStopPost=-/usr/sbin/nft delete table ip quorate_own_server
Restart=always
RestartSec=1
TimeoutStopSec=3
${sandbox({ capabilities: ['NET_ADMIN'], writes: 'state', hasNetwork: true, memory: '64M' })}
[Install]
WantedBy=multi-user.target
`;
}
