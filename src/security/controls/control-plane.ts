// Controls 1.2 to 1.4: API server, controller manager and scheduler.

import { FIX_RUN_UP, type MachineControl, toFinding } from '../control.ts';
import type { Program } from '../machine.ts';
import {
  areStrongCipherSuites,
  type ControlHeader,
  featureGateControl,
  fieldOf,
  flagControl,
  flagEqualsControl,
  flagList,
  flagMinimumControl,
  flagNotEqualControl,
  flagsSetControl,
  flagValue,
  formatFlag,
  pendingRestartFinding,
  programControl,
  STRONG_CIPHER_SUITES,
} from './flags.ts';

const API = 'kube-apiserver';
const MANAGER = 'kube-controller-manager';
const SCHEDULER = 'kube-scheduler';

/** For admission plugins that are disabled by default. */
function hasPlugin(head: ControlHeader, plugin: string, yours?: { readonly fix: string }): MachineControl {
  return flagControl(head, API, {
    flags: ['enable-admission-plugins'],
    expects: `${plugin} in --enable-admission-plugins`,
    ...(yours === undefined ? {} : { owner: 'you', fix: yours.fix }),
    isCompliant: (program) => flagList(program, 'enable-admission-plugins').includes(plugin),
  });
}

const enabling = (plugin: string) =>
  `in cluster.yaml: apiServer: { extraArgs: { enable-admission-plugins: [${plugin}] } }`;

/** For admission plugins that are enabled by default. */
function keepsPlugin(head: ControlHeader, plugin: string): MachineControl {
  return flagControl(head, API, {
    flags: ['disable-admission-plugins'],
    expects: `${plugin} not in --disable-admission-plugins`,
    isCompliant: (program) => !flagList(program, 'disable-admission-plugins').includes(plugin),
  });
}

function hasMode(head: ControlHeader, mode: string): MachineControl {
  return flagControl(head, API, {
    flags: ['authorization-mode'],
    expects: `${mode} in --authorization-mode`,
    isCompliant: (program) => flagList(program, 'authorization-mode').includes(mode),
  });
}

/** Paths that the benchmark allows for anonymous requests: health checks and discovery. */
const OPEN_PATHS = /^\/(healthz|livez|readyz|version|api\/v1\/namespaces\/kube-public\/configmaps\/cluster-info)$/;

const anonymous = programControl(
  [
    '1.2.1',
    'anonymous-requests',
    'The API server refuses anonymous requests, except for health checks and cluster-info',
  ],
  API,
  {
    expects: 'no anonymous requests, or only for health checks, the version and cluster-info',
    reads: 'authentication-config',
    check: (program) => {
      if (flagValue(program, 'anonymous-auth') === 'false') return toFinding(true, '--anonymous-auth=false');
      const file = program.files['authentication-config']?.content;
      if (fieldOf(file, 'anonymous.enabled') === false) return toFinding(true, 'anonymous requests are off');
      const conditions = (fieldOf(file, 'anonymous.conditions') ?? []) as readonly { readonly path: string }[];
      const paths = conditions.map(({ path }) => path);
      if (paths.length === 0) return toFinding(false, 'anonymous requests are allowed for all paths');
      return toFinding(
        paths.every((path) => OPEN_PATHS.test(path)),
        `anonymous requests are allowed for ${paths.join(', ')}`,
      );
    },
  },
);

const encryption = programControl(
  ['1.2.28', 'encryption-provider', 'Secrets are encrypted with a strong provider'],
  API,
  {
    expects: 'secretbox, aescbc or kms first',
    check: (program, { providers }) => {
      const [writer] = providers;
      if (writer !== undefined)
        return toFinding(['secretbox', 'aescbc', 'kms'].includes(writer), `new Secrets use ${writer}`);
      if (flagValue(program, 'encryption-provider-config') === undefined)
        return toFinding(false, 'Secrets are not encrypted');
      return { state: 'unknown', found: 'the configuration cannot be read' };
    },
  },
);

const isPositive = (text: string | undefined) => Number.parseFloat(text ?? '') > 0;

export const API_SERVER_CONTROLS: readonly MachineControl[] = [
  anonymous,
  flagControl(['1.2.2', 'static-tokens', 'No static token file is used'], API, {
    flags: ['token-auth-file'],
    expects: 'no --token-auth-file',
    isCompliant: ({ flags }) => flags['token-auth-file'] === undefined,
  }),
  hasPlugin(['1.2.3', 'external-ips', 'Services cannot claim external IPs'], 'DenyServiceExternalIPs', {
    fix: enabling('DenyServiceExternalIPs'),
  }),
  flagsSetControl(
    ['1.2.4', 'kubelet-client', 'The API server identifies itself to kubelets'],
    API,
    'kubelet-client-certificate',
    'kubelet-client-key',
  ),
  flagsSetControl(
    ['1.2.5', 'kubelet-authority', 'The API server verifies kubelets'],
    API,
    'kubelet-certificate-authority',
  ),
  flagControl(['1.2.6', 'authorization', 'Requests require authorization'], API, {
    flags: ['authorization-mode'],
    expects: 'no AlwaysAllow in --authorization-mode',
    isCompliant: (program) => {
      const modes = flagList(program, 'authorization-mode');
      return modes.length > 0 && !modes.includes('AlwaysAllow');
    },
  }),
  hasMode(['1.2.7', 'authorization-node', 'Node authorization is enabled'], 'Node'),
  hasMode(['1.2.8', 'authorization-rbac', 'RBAC authorization is enabled'], 'RBAC'),
  hasPlugin(['1.2.9', 'event-rate-limit', 'Events cannot flood the API server'], 'EventRateLimit'),
  flagControl(['1.2.10', 'always-admit', 'Admission is not bypassed'], API, {
    flags: ['enable-admission-plugins'],
    expects: 'no AlwaysAdmit in --enable-admission-plugins',
    isCompliant: (program) => !flagList(program, 'enable-admission-plugins').includes('AlwaysAdmit'),
  }),
  hasPlugin(
    ['1.2.11', 'always-pull', 'Images are always pulled, so registry credentials are checked'],
    'AlwaysPullImages',
    {
      fix: `${enabling('AlwaysPullImages')}; pods then need the registry at every start`,
    },
  ),
  keepsPlugin(['1.2.12', 'service-accounts', 'Pods get service accounts'], 'ServiceAccount'),
  keepsPlugin(['1.2.13', 'namespace-lifecycle', 'Nothing is created in a terminating namespace'], 'NamespaceLifecycle'),
  hasPlugin(['1.2.14', 'node-restriction', 'A kubelet only changes its own node'], 'NodeRestriction'),
  flagEqualsControl(['1.2.15', 'api-server-profiling', 'API server profiling is disabled'], API, 'profiling', 'false'),
  flagsSetControl(['1.2.16', 'audit-log', 'The API server keeps an audit log'], API, 'audit-log-path'),
  flagMinimumControl(['1.2.17', 'audit-log-days', 'Audit logs are kept for 30 days'], API, 'audit-log-maxage', 30),
  flagMinimumControl(
    ['1.2.18', 'audit-log-files', 'Ten rotated audit log files are kept'],
    API,
    'audit-log-maxbackup',
    10,
  ),
  flagMinimumControl(
    ['1.2.19', 'audit-log-size', 'An audit log file may grow to 100 MB'],
    API,
    'audit-log-maxsize',
    100,
  ),
  flagControl(['1.2.20', 'request-timeout', 'Requests have a timeout'], API, {
    flags: ['request-timeout'],
    expects: "upstream's 60s, or another limit",
    isCompliant: (program) => isPositive(flagValue(program, 'request-timeout') ?? '60s'),
  }),
  flagNotEqualControl(
    ['1.2.21', 'service-account-lookup', 'Tokens of deleted service accounts are refused'],
    API,
    'service-account-lookup',
    'false',
  ),
  flagsSetControl(
    ['1.2.22', 'service-account-key', 'Service account tokens have a key of their own'],
    API,
    'service-account-key-file',
  ),
  flagsSetControl(
    ['1.2.23', 'etcd-client', 'The API server identifies itself to etcd'],
    API,
    'etcd-certfile',
    'etcd-keyfile',
  ),
  flagsSetControl(
    ['1.2.24', 'api-server-tls', 'The API server uses TLS'],
    API,
    'tls-cert-file',
    'tls-private-key-file',
  ),
  flagsSetControl(['1.2.25', 'client-certificates', 'Client certificates are verified'], API, 'client-ca-file'),
  flagsSetControl(['1.2.26', 'etcd-authority', 'The API server verifies etcd'], API, 'etcd-cafile'),
  flagsSetControl(['1.2.27', 'encryption-at-rest', 'Secrets are encrypted in etcd'], API, 'encryption-provider-config'),
  encryption,
  flagControl(['1.2.29', 'api-server-ciphers', 'The API server accepts strong ciphers only'], API, {
    flags: ['tls-cipher-suites', 'tls-min-version'],
    expects: STRONG_CIPHER_SUITES,
    isCompliant: (program) =>
      areStrongCipherSuites(flagList(program, 'tls-cipher-suites'), flagValue(program, 'tls-min-version')),
  }),
  flagEqualsControl(
    ['1.2.30', 'token-extension', 'Service account tokens are not valid for a year'],
    API,
    'service-account-extend-token-expiration',
    'false',
    'in cluster.yaml: apiServer: { extraArgs: { service-account-extend-token-expiration: false } }',
  ),
];

/** With a configuration file, the scheduler ignores the flag. */
const schedulerProfiling = programControl(
  ['1.4.1', 'scheduler-profiling', 'Scheduler profiling is disabled'],
  SCHEDULER,
  {
    expects: '--profiling=false',
    reads: 'config',
    check: (program: Program) => {
      const file = program.files.config?.content;
      if (file === undefined)
        return toFinding(flagValue(program, 'profiling') === 'false', formatFlag(program, 'profiling'));
      const enabled = fieldOf(file, 'enableProfiling') ?? true;
      const fix = 'in cluster.yaml: scheduler: { configuration: { enableProfiling: false } }';
      return (
        pendingRestartFinding(program, 'config', FIX_RUN_UP) ??
        toFinding(enabled === false, `enableProfiling: ${enabled}`, fix)
      );
    },
  },
);

export const CONTROLLER_AND_SCHEDULER_CONTROLS: readonly MachineControl[] = [
  flagControl(['1.3.1', 'finished-pods', 'Terminated pods are garbage-collected above a set threshold'], MANAGER, {
    flags: ['terminated-pod-gc-threshold'],
    expects: '--terminated-pod-gc-threshold above 0',
    isCompliant: (program) => isPositive(flagValue(program, 'terminated-pod-gc-threshold')),
  }),
  flagEqualsControl(
    ['1.3.2', 'controller-manager-profiling', 'Controller manager profiling is disabled'],
    MANAGER,
    'profiling',
    'false',
  ),
  flagEqualsControl(
    ['1.3.3', 'controller-accounts', 'Each controller has its own service account'],
    MANAGER,
    'use-service-account-credentials',
    'true',
  ),
  flagsSetControl(
    ['1.3.4', 'token-signing-key', 'Service account tokens are signed with a key of their own'],
    MANAGER,
    'service-account-private-key-file',
  ),
  flagsSetControl(['1.3.5', 'root-authority', 'Pods can verify the API server'], MANAGER, 'root-ca-file'),
  featureGateControl(
    ['1.3.6', 'kubelet-rotation-gate', 'Kubelets can renew their serving certificates'],
    MANAGER,
    'RotateKubeletServerCertificate',
  ),
  flagEqualsControl(
    ['1.3.7', 'controller-manager-address', 'The controller manager listens on loopback only'],
    MANAGER,
    'bind-address',
    '127.0.0.1',
  ),
  schedulerProfiling,
  flagEqualsControl(
    ['1.4.2', 'scheduler-address', 'The scheduler listens on loopback only'],
    SCHEDULER,
    'bind-address',
    '127.0.0.1',
  ),
];
