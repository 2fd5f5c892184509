// The user that etcd runs as, and what that user has to read.
import { ETCD_PKI_DIR } from '../../pki/names.ts';
import { type Component, PLACEMENTS, unitPath } from '../component.ts';
import { scriptFile, textFile } from '../file.ts';
import { ETCD_DATA_DIR, ETCD_KEYS_DIR, PREPARE_ETCD_PATH } from '../paths.ts';
import { renderScript } from '../scripts/script.ts';
import { ETCD_ID } from './etcd.ts';
import prepare from './prepare-etcd.sh';

export const ETCD_FILES_SERVICE = 'quorate-etcd-files.service';
const PATH_UNIT = 'quorate-etcd-files.path';
const EFFECT = { restarts: ETCD_FILES_SERVICE };

export const etcdFiles: Component = {
  id: 'etcd-files',
  part: 'etcd',
  what: "etcd's user",
  about: 'The user that etcd runs as, and copies of the certificates and keys that it reads.',
  runsOn: PLACEMENTS.members,
  files: [
    scriptFile(PREPARE_ETCD_PATH, () => renderScript(prepare, { ETCD_PKI_DIR }), EFFECT),
    textFile(unitPath(ETCD_FILES_SERVICE), service, EFFECT),
    textFile(unitPath(PATH_UNIT), pathUnit),
  ],
  units: [PATH_UNIT],
  drift: (_spec, _machine, { missingEtcdKeys: names }) =>
    names
      ? [{ what: `${ETCD_KEYS_DIR} lacks ${names.join(', ')}`, units: [ETCD_FILES_SERVICE], isAuxiliary: true }]
      : [],
  data: [ETCD_KEYS_DIR],
  change: 'in place',
};

/** Keeps an existing `etcd` user. The unit counts as started once the user exists. */
function service(): string {
  return `[Unit]
Description=quorate: etcd's user, and its copies of certificates
StartLimitIntervalSec=0

[Service]
ExecStartPre=/usr/bin/systemd-sysusers --inline "u etcd ${ETCD_ID} etcd ${ETCD_DATA_DIR}"
ExecStart=${PREPARE_ETCD_PATH} etcd etcd follow
TimeoutStopSec=3
`;
}

/** Certificates are renewed by a timer, by quorate and by kubeadm. etcd uses them from its next connection on. */
function pathUnit(): string {
  return `[Unit]
Description=quorate: wait for new certificates of etcd
Wants=${ETCD_FILES_SERVICE}

[Path]
PathChanged=${ETCD_PKI_DIR}

[Install]
WantedBy=multi-user.target
`;
}
