// The table of error codes. docs/reference/errors.md is generated from it.

/** Exit code by family: what kind of thing went wrong, for scripts. 1 is a defect of quorate itself. */
export const FAMILIES = {
  internal: 1,
  config: 2,
  precondition: 3,
  connect: 4,
  command: 5,
  etcd: 6,
  kube: 7,
  'drill-failed': 8,
  'drill-unknown': 9,
  artifact: 10,
  machine: 11,
  incomplete: 12,
  'would-change': 13,
  aborted: 130,
} as const;

/** Errors that share an exit code, which scripts can distinguish without parsing text. */
export type ErrorFamily = keyof typeof FAMILIES;

/** The description of one error code. */
export type ErrorTable = Readonly<
  Record<string, { readonly family: ErrorFamily; readonly meaning: string; readonly hint: string }>
>;

/**
 * Every error a user can meet: its family, what it means, and what usually helps. Text is lower case, as STYLE asks.
 */
export const ERRORS = {
  INTERNAL: {
    family: 'internal',
    meaning: 'a bug in quorate',
    hint: 'run it again with --debug and report the output',
  },
  USAGE: { family: 'config', meaning: 'the command line is invalid', hint: 'see quorate --help' },
  SPEC_NOT_FOUND: {
    family: 'config',
    meaning: 'the cluster file does not exist',
    hint: 'write one with: quorate init',
  },
  SPEC_INVALID: {
    family: 'config',
    meaning: 'cluster.yaml has problems; all of them are listed',
    hint: 'fix the listed lines',
  },
  SPEC_UNSUPPORTED: {
    family: 'config',
    meaning: 'cluster.yaml asks for something that this release does not support',
    hint: 'see docs/reference/cluster-yaml.md for what it supports',
  },
  TERRAFORM_UNREADABLE: {
    family: 'config',
    meaning: 'the input is not a Terraform output or plan that describes machines',
    hint: 'see docs/guides/terraform.md for the output that quorate reads',
  },
  KUBECONFIG_INVALID: {
    family: 'config',
    meaning: 'the kubeconfig is missing, is invalid, or lacks the context',
    hint: 'list its contexts: kubectl config get-contexts',
  },
  RECORDING_UNREADABLE: {
    family: 'config',
    meaning: 'the input of assess --from is neither a recording nor the output of kubectl get',
    hint: 'see docs/guides/assess.md for the files that quorate reads',
  },
  FILE_EXISTS: { family: 'config', meaning: 'the file already exists', hint: 'pass --force to replace it' },
  NOT_ROOT: {
    family: 'precondition',
    meaning: 'local machines need root',
    hint: 'run the same command with sudo',
  },
  HOST_TOOL_MISSING: {
    family: 'precondition',
    meaning: 'a program that quorate needs is not installed on this host, or is too old',
    hint: 'run: quorate doctor',
  },
  HOST_UNFIT: {
    family: 'precondition',
    meaning: 'this host cannot run the cluster (memory, disk or kernel)',
    hint: 'run: quorate doctor',
  },
  MACHINE_UNFIT: {
    family: 'precondition',
    meaning: 'a machine failed its preflight checks; no machine was changed',
    hint: 'run: quorate doctor',
  },
  NETWORK_CLASH: {
    family: 'precondition',
    meaning: "the cluster's subnet is already in use on this host",
    hint: 'choose another subnet for controlPlaneEndpoint; quorate init picks a free one',
  },
  VIP_TAKEN: {
    family: 'precondition',
    meaning: 'another machine already uses the virtual IP',
    hint: 'choose a free address for controlPlaneEndpoint',
  },
  ENDPOINT_IN_USE: {
    family: 'precondition',
    meaning: 'an address of the API would stop working while components of the cluster may still use it',
    hint: 'list its clients: quorate endpoint clients',
  },
  LOCKED: {
    family: 'precondition',
    meaning: 'another quorate command is changing this cluster',
    hint: 'wait until it has finished, or stop it',
  },
  PLAN_CHANGED: {
    family: 'precondition',
    meaning: 'the change would go beyond the saved plan, because the cluster or its files have changed',
    hint: 'make and review a new plan: quorate plan --out plan.json',
  },
  PLAN_UNUSABLE: {
    family: 'config',
    meaning: 'the saved plan is missing, damaged, or for another cluster or version of quorate',
    hint: 'make and review a new plan: quorate plan --out plan.json',
  },
  CONFIRMATION_NEEDED: {
    family: 'precondition',
    meaning: 'quorate cannot ask without a terminal, or a step that cannot be taken back needs --confirm',
    hint: 'pass --yes to confirm in advance',
  },
  CLUSTER_NOT_FOUND: {
    family: 'precondition',
    meaning: 'no cluster with this name exists on this host',
    hint: 'create it with: quorate up',
  },
  RUN_NOT_FOUND: {
    family: 'precondition',
    meaning: 'this host has no record of this run',
    hint: 'run: quorate runs list',
  },
  MACHINE_IN_CLUSTER: {
    family: 'precondition',
    meaning: 'the cluster still uses a machine that Terraform destroys, or has already destroyed',
    hint: 'remove the machine from the cluster first: quorate reset NAME',
  },
  PLAN_UNSAFE: {
    family: 'precondition',
    meaning: 'a Terraform plan removes or restarts resources that the cluster may need, or cannot be checked',
    hint: 'see docs/guides/terraform.md, "Check every plan"',
  },
  IMMUTABLE_CHANGE: {
    family: 'precondition',
    meaning: 'a changed field is immutable in a running cluster',
    hint: 'restore the old value, or build a new cluster under another name',
  },
  DEFAULT_CHANGED: {
    family: 'precondition',
    meaning: 'a new default would harm a running cluster, in a field that cluster.yaml omits',
    hint: 'write the old or the new value into cluster.yaml',
  },
  ADOPTION_DECLINED: {
    family: 'precondition',
    meaning: 'the cluster is of a kind that quorate cannot adopt',
    hint: 'quorate assess works on any cluster',
  },
  KUBEADM_DIFFERS: {
    family: 'precondition',
    meaning: 'kubeadm would not write what runs, so a join or an upgrade would lose settings',
    hint: "move the settings into kubeadm's configuration: quorate import kubeadm",
  },
  KUBEADM_UNFIT: {
    family: 'precondition',
    meaning: 'kubeadm cannot join, upgrade or remove a machine of an adopted cluster as it is',
    hint: 'see docs/guides/adopted-upgrades.md',
  },
  ADOPTED_CLUSTER: {
    family: 'precondition',
    meaning: 'the cluster is adopted, and its level does not allow the command or change',
    hint: 'see docs/guides/adopt.md for what quorate does with an adopted cluster',
  },
  QUORATE_TOO_OLD: {
    family: 'precondition',
    meaning: 'a newer quorate has changed the cluster',
    hint: 'install that version or a later one: docs/guides/upgrade-quorate.md',
  },
  RECORD_UNREADABLE: {
    family: 'precondition',
    meaning: 'a record that quorate keeps in the cluster is damaged',
    hint: 'correct or remove the record that the error names',
  },
  OBJECT_NOT_FOUND: {
    family: 'config',
    meaning: 'the backup has no such namespace or object',
    hint: 'take an older backup from: quorate backup list',
  },
  STILL_TERMINATING: {
    family: 'precondition',
    meaning: 'an object cannot be restored while it is being deleted',
    hint: 'wait until it is gone, then run the same command again',
  },
  VOLUME_DATA_GONE: {
    family: 'precondition',
    meaning: 'the data of a claim has not survived, and backups have no data of volumes',
    hint: 'put the data back from a backup of your volumes, or accept empty ones with --empty-volumes',
  },
  VOLUME_DISPUTED: {
    family: 'precondition',
    meaning: 'a local volume has several copies, and nothing says which is the newest',
    hint: 'compare the copies, move the older ones away, and run the same command again',
  },
  VERSION_SKEW: {
    family: 'precondition',
    meaning:
      'these Kubernetes versions cannot run together, or the cluster cannot be upgraded or rolled back between them',
    hint: 'upgrade one minor version at a time',
  },
  MACHINE_UNREACHABLE: {
    family: 'connect',
    meaning: 'a machine is unreachable',
    hint: 'start it with: quorate machine start NAME',
  },
  SSH_AUTH_FAILED: {
    family: 'connect',
    meaning: 'a host refuses the SSH login, or opens no shell',
    hint: 'check the user and the key in ~/.ssh/config or cluster.yaml, and authorized_keys on the host',
  },
  SSH_HOST_KEY_CHANGED: {
    family: 'connect',
    meaning: "a host's SSH key does not match known_hosts",
    hint: 'if the host was reinstalled, remove its old key: ssh-keygen -R HOST',
  },
  SSH_HOST_KEY_UNKNOWN: {
    family: 'connect',
    meaning: "a host's SSH key is not in known_hosts, and your SSH configuration accepts known hosts only",
    hint: 'verify its fingerprint and log in once by hand; do the same for jump hosts',
  },
  SUDO_REFUSED: {
    family: 'precondition',
    meaning: 'the SSH user may not run commands as root without a password',
    hint: "on the host, as root: echo 'USER ALL=(root) NOPASSWD: ALL' > /etc/sudoers.d/quorate-USER",
  },
  HOST_PACKAGES_MISSING: {
    family: 'precondition',
    meaning: "a host lacks packages, and neither that host nor the operator's host can download them",
    hint: 'install the listed packages on the host, or give it access to a package mirror',
  },
  API_AUTH_FAILED: {
    family: 'connect',
    meaning: "the kubeconfig's credentials are unavailable, are rejected, or may list neither nodes nor pods",
    hint: 'log in again, and test the credentials: kubectl auth whoami',
  },
  API_UNREACHABLE: {
    family: 'connect',
    meaning: 'no API server responds',
    hint: 'run: quorate diagnose',
  },
  HUBBLE_OFF: {
    family: 'precondition',
    meaning: 'the cluster does not record network flows',
    hint: 'use Cilium with Hubble as the pod network: see docs/guides/pod-networks.md',
  },
  COMMAND_FAILED: { family: 'command', meaning: 'a command failed', hint: 'read its output above' },
  COMMAND_TIMED_OUT: {
    family: 'command',
    meaning: 'a command did not finish in time',
    hint: 'run it again with --debug',
  },
  COMMAND_NOT_FOUND: {
    family: 'command',
    meaning: 'a program is not installed on the machine',
    hint: 'run: quorate doctor',
  },
  CONFIG_REJECTED: {
    family: 'command',
    meaning: 'a component rejected its new configuration; it keeps running with the old one',
    hint: 'read its message above',
  },
  ETCD_QUORUM_AT_RISK: {
    family: 'etcd',
    meaning: 'this step would cost etcd its quorum',
    hint: 'bring the other members back first; quorate status shows which are down',
  },
  API_SERVERS_AT_RISK: {
    family: 'etcd',
    meaning: 'this step would leave clients without an API server',
    hint: 'bring another API server back first; quorate status shows which are down',
  },
  ETCD_MEMBER_LOST: {
    family: 'etcd',
    meaning: 'an etcd member has lost its data',
    hint: 'replace the member: quorate etcd member replace NAME; if the machine is gone too: quorate machine replace NAME',
  },
  ETCD_LEARNER_STUCK: {
    family: 'etcd',
    meaning: 'a new etcd member did not catch up with the others and was removed again',
    hint: 'check its log (quorate machine logs NAME --component etcd) and its disk, then run the same command again',
  },
  ETCD_MEMBER_NOT_FOUND: {
    family: 'etcd',
    meaning: 'etcd has no member with this name, id or address',
    hint: 'run: quorate etcd members',
  },
  ETCD_MEMBER_IN_USE: {
    family: 'etcd',
    meaning: 'cannot remove an etcd voter whose machine is still in cluster.yaml',
    hint: 'remove the machine from cluster.yaml and apply, or pass --force',
  },
  ETCD_ALARMED: {
    family: 'etcd',
    meaning: 'an etcd alarm blocks writes, and its cause remains',
    hint: 'run: quorate etcd alarms',
  },
  ETCD_UNAVAILABLE: { family: 'etcd', meaning: 'no etcd member responds', hint: 'run: quorate diagnose' },
  APPLICATIONS_NOT_READY: {
    family: 'kube',
    meaning: 'a run stopped because workloads or objects of rollingUpdate.waitFor were not healthy in time',
    hint: 'run the same command again to resume; see docs/guides/applications.md',
  },
  DRAIN_BLOCKED: {
    family: 'kube',
    meaning: 'pods could not be evicted from a node, or their volumes stay there; each is listed with the reason',
    hint: 'change the replicas or the PodDisruptionBudget of their workload, then run the same command again',
  },
  VOLUME_NOT_MOVED: {
    family: 'kube',
    meaning: 'no node can take a local volume, or its copy has failed; the data is still on its node',
    hint: 'remove the cause, or add a worker; then run the same command again',
  },
  FENCE_DEVICE_FAILED: {
    family: 'precondition',
    meaning: 'a fence device is misconfigured, does not respond, or does not switch the power',
    hint: 'check the address, user and password of the device in cluster.yaml',
  },
  FENCE_REFUSED: {
    family: 'precondition',
    meaning: 'a node cannot be fenced because its machine may be running, or unfenced because it has not booted',
    hint: 'see docs/guides/fence.md',
  },
  NODE_NOT_FOUND: {
    family: 'kube',
    meaning: 'the cluster has no node with this name',
    hint: 'run: quorate node list',
  },
  ACCESS_NOT_FOUND: {
    family: 'kube',
    meaning: 'this name has no valid certificate from quorate kubeconfig --for',
    hint: 'run: quorate kubeconfig list',
  },
  TOKEN_NOT_FOUND: {
    family: 'kube',
    meaning: 'the cluster has no bootstrap token with this id',
    hint: 'run: quorate token list',
  },
  NODE_NOT_GOOD: {
    family: 'kube',
    meaning: 'a machine did not become healthy after its change',
    hint: 'run: quorate machine logs NAME',
  },
  JOIN_FAILED: {
    family: 'kube',
    meaning: 'a machine could not join an adopted cluster, and its join was undone',
    hint: 'fix the cause, then run: quorate up',
  },
  ROLLED_BACK: {
    family: 'kube',
    meaning: 'a machine did not become healthy after its change, so the change was rolled back and the run stopped',
    hint: 'fix the cause and run the same command again, or roll back all machines: quorate upgrade --rollback',
  },
  PODS_REFUSED: {
    family: 'precondition',
    meaning:
      'the API refuses new pods in kube-system, so a changed machine could not start its pods; nothing was changed',
    hint: 'run: quorate diagnose',
  },
  ADDON_INVALID: {
    family: 'config',
    meaning: 'a file that an entry of spec.addons names is missing or invalid',
    hint: 'correct the file, or its path in the entry: paths are relative to cluster.yaml',
  },
  ADDON_FAILED: {
    family: 'kube',
    meaning: 'an entry of spec.addons could not be applied or removed, or did not become ready',
    hint: 'correct the entry or raise its timeout, then run: quorate up',
  },
  KUBE_FAILED: { family: 'kube', meaning: 'the Kubernetes API refused a request', hint: 'read the reason above' },
  WAIT_TIMED_OUT: {
    family: 'kube',
    meaning: 'a condition was not met in time',
    hint: 'run: quorate health; or run the same command again to continue',
  },
  PKI_LOST: {
    family: 'precondition',
    meaning: "etcd has data, but no control plane has the cluster's CAs",
    hint: 'restore a backup, which contains them: quorate restore latest; without one, copy /var/lib/etcd off the machines before you start over with quorate down',
  },
  FOREIGN_MACHINE: {
    family: 'precondition',
    meaning: 'a machine belongs to another cluster',
    hint: "check its address in cluster.yaml; to delete the other cluster's data on it: quorate up --wipe-foreign NAME",
  },
  ADDON_CONFLICT: {
    family: 'precondition',
    meaning: 'an add-on would overwrite objects that quorate did not create, or remove the pod network',
    hint: 'switch the add-on off in cluster.yaml, or hand the objects over with the command in the error',
  },
  DELETE_REFUSED: {
    family: 'precondition',
    meaning: 'a directory was not deleted, because something is mounted in it or still uses it',
    hint: 'unmount or stop the listed mounts or processes, then run the same command again',
  },
  PKI_CONFLICT: {
    family: 'precondition',
    meaning: 'control planes have different CAs',
    hint: 'decide which CA is right, and move the other out of /etc/kubernetes/pki; keep it until the cluster is healthy',
  },
  PKI_LAST_COPY: {
    family: 'precondition',
    meaning: "this machine has the only reachable copy of the cluster's keys",
    hint: 'add another control plane, or bring back one that has the keys; then run the same command again',
  },
  PKI_INVALID: {
    family: 'precondition',
    meaning: 'a certificate or key is damaged, or the two do not match',
    hint: 'restore the file from another control plane or from a backup of /etc/kubernetes/pki',
  },
  CA_REFUSED: {
    family: 'precondition',
    meaning: "the cluster cannot use a company's CA, or the CA may not sign one of the cluster's names",
    hint: 'see docs/guides/certificates-and-keys.md; check new files with: quorate validate',
  },
  ARTIFACT_UNAVAILABLE: {
    family: 'artifact',
    meaning: 'a component could not be downloaded or built; every attempt is listed',
    hint: 'check the network or the proxy, or pass --bundle DIR',
  },
  ARTIFACT_CORRUPT: {
    family: 'artifact',
    meaning: 'a file in the cache or in a bundle does not match its checksum, or a download differs from the lock file',
    hint: 'run: quorate artifacts pull',
  },
  SIGNATURE_INVALID: {
    family: 'artifact',
    meaning: "a download's signature does not match its content or the expected signer",
    hint: 'check your proxy or mirror; if upstream has announced a new signer, update quorate',
  },
  SIGNATURE_MISSING: {
    family: 'artifact',
    meaning: 'a download lacks the signature that its project publishes',
    hint: 'check that your proxy or mirror serves signatures',
  },
  BUNDLE_UNFIT: {
    family: 'artifact',
    meaning: 'a bundle is incomplete, or was built for another architecture',
    hint: 'create it for the architectures of the machines: quorate artifacts bundle DIR --arch amd64,arm64',
  },
  BUNDLE_UNTRUSTED: {
    family: 'artifact',
    meaning: 'the signature of a bundle is missing or wrong, or there is no key to verify it with',
    hint: "pass the signer's public key: --bundle-key FILE",
  },
  MACHINE_FAILED: {
    family: 'machine',
    meaning: 'a machine could not be created, started or stopped',
    hint: 'run: quorate machine logs NAME',
  },
  REBOOT_FAILED: {
    family: 'machine',
    meaning: 'a machine did not reboot, or did not return healthy; the run has stopped',
    hint: 'check the console of the machine, then run the same command again',
  },
  PACKAGE_UPGRADE_FAILED: {
    family: 'machine',
    meaning: "apt could not download or install a machine's package upgrades; the machine was not rebooted",
    hint: "fix apt's error, then run the same command again",
  },
  MACHINE_NOT_FOUND: {
    family: 'machine',
    meaning: 'the cluster has no machine with this name',
    hint: 'run: quorate machine list',
  },
  DISK_FULL: {
    family: 'precondition',
    meaning: 'a disk is full',
    hint: 'free some space, then run it again',
  },
  DASHBOARD_EXPOSED: {
    family: 'config',
    meaning: 'the dashboard would be reachable from other hosts',
    hint: 'leave out --bind and use a tunnel: ssh -L 7867:127.0.0.1:7867 HOST; or confirm with --insecure-bind',
  },
  DASHBOARD_PORT_TAKEN: {
    family: 'precondition',
    meaning: 'the dashboard cannot listen on this address and port',
    hint: 'choose another port, or leave out --port to get a free one',
  },
  DRILL_HISTORY_INVALID: {
    family: 'drill-unknown',
    meaning: 'the history of a drill cannot be read or written, so the drill has no result',
    hint: 'run the drill again',
  },
  ABORTED: {
    family: 'aborted',
    meaning: 'stopped on request',
    hint: 'run the same command again to continue',
  },
  // Backups, restore, recovery and rotations.
  QUORUM_RECOVERY_UNFINISHED: {
    family: 'precondition',
    meaning: '`recover quorum` or `recover split` is in progress, or was interrupted',
    hint: 'finish it first: quorate diagnose shows the command',
  },
  RESTORE_UNFINISHED: {
    family: 'precondition',
    meaning: 'a restore is in progress, or was interrupted',
    hint: 'finish it with the same backup: quorate diagnose shows the command',
  },
  ETCD_SPLIT: {
    family: 'etcd',
    meaning: 'etcd members disagree about who is in the cluster, or etcd has started over without its data',
    hint: 'nothing was changed; see which data to keep: quorate diagnose',
  },
  RESTORE_UNPROVED: {
    family: 'etcd',
    meaning: 'the restored cluster differs from the backup, or a component still uses the old state',
    hint: 'the old data is kept in /var/lib/etcd/before-restore-*; restore another backup (quorate backup list)',
  },
  ARCHIVE_DAMAGED: {
    family: 'artifact',
    meaning: 'the file is damaged, incomplete, or not a backup',
    hint: 'use another backup: quorate backup list',
  },
  ARCHIVE_LOCKED: {
    family: 'precondition',
    meaning: 'no key on this host or on a control plane decrypts the backup',
    hint: 'pass the key with --identity FILE, or its passphrase with --passphrase-file FILE',
  },
  ARCHIVE_VERSION: {
    family: 'precondition',
    meaning: 'the backup is from another minor version of etcd',
    hint: 'restore it with the Kubernetes version that it was made with',
  },
  ARCHIVE_NOT_FOUND: {
    family: 'precondition',
    meaning: 'there is no such backup, or several clusters of one name have backups',
    hint: 'run: quorate backup list',
  },
  WRONG_CLUSTER: {
    family: 'precondition',
    meaning: 'the backup is from another cluster',
    hint: 'pass the file of that cluster with -f',
  },
  BACKUP_FAILED: {
    family: 'etcd',
    meaning: 'a control plane could not make a backup',
    hint: 'run: quorate machine exec NAME -- journalctl -u quorate-backup.service',
  },
  STORE_UNREACHABLE: {
    family: 'connect',
    meaning: 'the backup bucket is unreachable, or denies access',
    hint: 'check endpoint, bucket and credentialsFile of etcd.snapshots.s3 in cluster.yaml',
  },
  SEALING_KEY_UNUSABLE: {
    family: 'precondition',
    meaning: 'the backup key is damaged, or the passphrase is wrong',
    hint: 'check the passphrase, or use the key file from the host where the cluster was built',
  },
  HOST_SETTING_REFUSED: {
    family: 'precondition',
    meaning: 'an entry of spec.hostFiles, spec.hostSysctls or spec.hostModules cannot be applied to a machine',
    hint: 'correct or remove the entry in cluster.yaml, or fix the cause; then run the same command again',
  },
  POLICY_UNENFORCED: {
    family: 'precondition',
    meaning: 'a NetworkPolicy of the backup was enforced, and nothing in this cluster would enforce it',
    hint: 'set networking.cni to cilium in cluster.yaml, or networking.unenforcedPolicies to accept',
  },
  CREDENTIALS_UNNAMED: {
    family: 'precondition',
    meaning: 'registries.credentialsFile has credentials of registries that cluster.yaml does not name',
    hint: 'list the registries that pods pull from in registries.credentialsFor',
  },
  CREDENTIALS_UNREADABLE: {
    family: 'precondition',
    meaning:
      'a credentials or certificate file named in cluster.yaml cannot be read on this host, and the machines have no copy yet',
    hint: 'create the file and make it readable, or name another file in cluster.yaml',
  },
  ROTATION_UNFINISHED: {
    family: 'precondition',
    meaning: 'a CA or key rotation is in progress',
    hint: 'run the command in the message: it continues the rotation',
  },
  ROTATION_REFUSED: {
    family: 'precondition',
    meaning: 'the rotation cannot take this step yet',
    hint: 'see docs/guides/certificates-and-keys.md',
  },
  // Drills. A verdict is not an error: it is a result with exit code 8 or 9.
  DRILL_NOT_FOUND: {
    family: 'config',
    meaning: 'there is no drill scenario, family or suite with this name',
    hint: 'run: quorate drill list',
  },
  DRILL_IMPOSSIBLE: {
    family: 'precondition',
    meaning: 'the cluster cannot run any of the chosen scenarios',
    hint: 'to see what each one needs, run: quorate drill list --probe',
  },
  DRILL_NO_TARGET: {
    family: 'precondition',
    meaning:
      'the fault has no target: there is no leader or no holder of the virtual IP, or --target names a machine that does not qualify',
    hint: 'run: quorate status',
  },
  DRILL_FAULT_FAILED: {
    family: 'command',
    meaning: 'a fault could not be injected',
    hint: 'run: quorate drill heal',
  },
  DRILL_NOT_STEADY: {
    family: 'precondition',
    meaning: 'the cluster was not healthy before the drill, so no fault was injected',
    hint: 'run: quorate health',
  },
  DRILL_FAULTS_LEFT: {
    family: 'precondition',
    meaning: 'faults from an earlier drill are still active',
    hint: 'run: quorate drill heal',
  },
  DRILL_HEAL_FAILED: {
    family: 'command',
    meaning: 'a fault could not be undone after several attempts',
    hint: 'fix the reason above, then run: quorate drill heal',
  },
  DRILL_BEYOND_TOLERANCE: {
    family: 'precondition',
    meaning: 'the scenario breaks more than the cluster tolerates: clients will have an outage',
    hint: 'to run it anyway, pass --beyond-tolerance',
  },
  DRILL_JOURNAL_DAMAGED: {
    family: 'precondition',
    meaning: 'the record of active faults cannot be read',
    hint: 'restart the machines that were drilled, which ends most faults; when quorate health passes, delete the file',
  },
  DRILL_RUN_NOT_FOUND: {
    family: 'precondition',
    meaning: 'this host has no drill run with this id',
    hint: 'start a drill with: quorate drill run api-server-kill',
  },
  DRILL_RUN_DAMAGED: {
    family: 'precondition',
    meaning: 'the record of a drill run cannot be read',
    hint: 'its histories are separate files; if you do not need them, delete its directory',
  },
} as const satisfies ErrorTable;

/** Named AREA_PROBLEM. Codes are stable for scripts and tests; messages are not. */
export type ErrorCode = keyof typeof ERRORS;
