// Controls 4.2 and 4.3: kubelets and kube-proxy.
import type { ClusterSpec } from '../../spec/types.ts';
import { type ControlFinding, type MachineControl, toFinding } from '../control.ts';
import type { Program, SecurityFacts } from '../machine.ts';
import {
  areStrongCipherSuites,
  type ControlHeader,
  fieldOf,
  flagList,
  flagValue,
  pendingRestartFinding,
  programControl,
  removeSettingFix,
  STRONG_CIPHER_SUITES,
} from './flags.ts';

/** A field of the kubelet's configuration, and the flag that overrides it. */
interface Setting {
  readonly field: string;
  readonly flag: string;
}

function settingOf(program: Program, { field, flag }: Setting): string | undefined {
  const value = flagValue(program, flag) ?? fieldOf(program.files.config?.content, field);
  return value === undefined || value === null ? undefined : String(value);
}

interface KubeletDefinition {
  readonly expects: string;
  readonly owner?: 'you';
  readonly fix?: string;
  readonly adoptedFix?: string;
  readonly check: (program: Program, machine: SecurityFacts, spec: ClusterSpec) => ControlFinding;
}

/** A control on the kubelet's active configuration. */
function kubeletControl(head: ControlHeader, definition: KubeletDefinition): MachineControl {
  return programControl(head, 'kubelet', {
    ...definition,
    reads: 'config',
    check: (program, machine, spec) => {
      const file = program.files.config;
      if (file === undefined) return { state: 'unknown', found: 'the kubelet has no configuration file' };
      const restart = `quorate machine exec ${machine.name} -- systemctl restart kubelet`;
      const pending = pendingRestartFinding(program, 'config', restart);
      return pending ? { ...pending, adoptedFix: restart } : definition.check(program, machine, spec);
    },
  });
}

/** Undefined if cluster.yaml does not set the field. */
function fixOf(spec: ClusterSpec, { name }: SecurityFacts, field: string): string | undefined {
  const own = spec.machines.find((machine) => machine.name === name)?.kubelet;
  if (fieldOf(own, field) !== undefined) return removeSettingFix(field, `kubelet of machine ${name}`);
  return fieldOf(spec.kubelet, field) === undefined ? undefined : removeSettingFix(field, 'spec.kubelet');
}

function settingControl(
  head: ControlHeader,
  setting: Setting,
  definition: Omit<KubeletDefinition, 'check'> & { readonly isCompliant: (value: string | undefined) => boolean },
): MachineControl {
  const { isCompliant, ...described } = definition;
  return kubeletControl(head, {
    ...described,
    check: (program, machine, spec) => {
      const value = settingOf(program, setting);
      // The control's own fix takes precedence.
      const fix = definition.fix === undefined ? fixOf(spec, machine, setting.field) : undefined;
      return toFinding(isCompliant(value), `${setting.field}: ${value ?? "upstream's default"}`, fix);
    },
  });
}

/** Upstream's default, events per second. A lower limit drops events; 0 means unlimited. */
const EVENTS = 50;

const hostname = kubeletControl(['4.2.7', 'kubelet-hostname', 'Nodes have the names of their machines'], {
  owner: 'you',
  expects: "no --hostname-override, or the machine's own name",
  fix: 'hostnamectl set-hostname NAME',
  // kubeadm leaves the host name alone, and other software on the host may depend on it.
  adoptedFix: 'join the node again under its host name, or accept the difference',
  check: (program, { name, hostname: own }) => {
    const override = flagValue(program, 'hostname-override');
    if (override === undefined) return toFinding(true, '--hostname-override is not set');
    if (override === own) return toFinding(true, "--hostname-override is the machine's own name");
    const fix = `quorate machine exec ${name} -- hostnamectl set-hostname ${override}`;
    return toFinding(false, `the node is ${override}, the machine ${own}`, fix);
  },
});

const certificate = kubeletControl(['4.2.9', 'kubelet-tls', 'Kubelets have serving certificates'], {
  expects: 'serverTLSBootstrap: true, or tlsCertFile and tlsPrivateKeyFile',
  check: (program) => {
    const config = program.files.config?.content;
    if (fieldOf(config, 'serverTLSBootstrap') === true) return toFinding(true, 'serverTLSBootstrap: true');
    const files = [
      settingOf(program, { field: 'tlsCertFile', flag: 'tls-cert-file' }),
      settingOf(program, { field: 'tlsPrivateKeyFile', flag: 'tls-private-key-file' }),
    ];
    const isCompliant = files.every((file) => file !== undefined && file !== '');
    return toFinding(isCompliant, isCompliant ? files.join(', ') : 'the kubelet uses a self-signed certificate');
  },
});

const GATE = 'RotateKubeletServerCertificate';

const gate = kubeletControl(['4.2.11', 'kubelet-server-rotation', 'Kubelets renew their serving certificates'], {
  expects: `featureGates.${GATE} is not false`,
  check: (program, machine, spec) => {
    const field = fieldOf(program.files.config?.content, `featureGates.${GATE}`);
    const isOff = field === false || flagList(program, 'feature-gates').includes(`${GATE}=false`);
    const found = `featureGates.${GATE}: ${isOff ? 'false' : (field ?? "upstream's default")}`;
    const ofAll = spec.featureGates?.[GATE] === false ? removeSettingFix(GATE, 'spec.featureGates') : undefined;
    return toFinding(!isOff, found, ofAll ?? fixOf(spec, machine, `featureGates.${GATE}`));
  },
});

const ciphers = kubeletControl(['4.2.12', 'kubelet-ciphers', 'Kubelets accept strong ciphers only'], {
  expects: STRONG_CIPHER_SUITES,
  check: (program, machine, spec) => {
    const config = program.files.config?.content;
    const flags = flagList(program, 'tls-cipher-suites');
    const suites = flags.length > 0 ? flags : ((fieldOf(config, 'tlsCipherSuites') ?? []) as readonly string[]);
    const version = settingOf(program, { field: 'tlsMinVersion', flag: 'tls-min-version' });
    const shown = suites.length === 0 ? "upstream's default" : suites.join(', ');
    const found = `tlsCipherSuites: ${shown}, tlsMinVersion: ${version ?? "upstream's default"}`;
    return toFinding(areStrongCipherSuites(suites, version), found, fixOf(spec, machine, 'tlsCipherSuites'));
  },
});

export const KUBELET_CONTROLS: readonly MachineControl[] = [
  settingControl(
    ['4.2.1', 'kubelet-anonymous', 'Kubelets refuse anonymous requests'],
    { field: 'authentication.anonymous.enabled', flag: 'anonymous-auth' },
    { expects: 'false', isCompliant: (value) => value !== 'true' },
  ),
  settingControl(
    ['4.2.2', 'kubelet-authorization', 'Kubelets authorize requests through the API server'],
    { field: 'authorization.mode', flag: 'authorization-mode' },
    { expects: 'Webhook', isCompliant: (value) => value !== 'AlwaysAllow' },
  ),
  settingControl(
    ['4.2.3', 'kubelet-client-authority', 'Kubelets verify client certificates'],
    { field: 'authentication.x509.clientCAFile', flag: 'client-ca-file' },
    { expects: 'a file', isCompliant: (value) => value !== undefined && value !== '' },
  ),
  settingControl(
    ['4.2.4', 'kubelet-read-only-port', 'The read-only kubelet port is disabled'],
    { field: 'readOnlyPort', flag: 'read-only-port' },
    { expects: '0', isCompliant: (value = '0') => value === '0' },
  ),
  settingControl(
    ['4.2.5', 'kubelet-idle-connections', 'Idle streaming connections time out'],
    { field: 'streamingConnectionIdleTimeout', flag: 'streaming-connection-idle-timeout' },
    { expects: "upstream's 4h, or another limit", isCompliant: (value = '4h') => Number.parseFloat(value) > 0 },
  ),
  settingControl(
    ['4.2.6', 'kubelet-iptables', 'Kubelets keep their iptables chains'],
    { field: 'makeIPTablesUtilChains', flag: 'make-iptables-util-chains' },
    { expects: 'true', isCompliant: (value) => value !== 'false' },
  ),
  hostname,
  settingControl(
    ['4.2.8', 'kubelet-events', 'Kubelets report enough events'],
    { field: 'eventRecordQPS', flag: 'event-qps' },
    {
      expects: `${EVENTS} a second or more, or 0 for no limit`,
      isCompliant: (value = String(EVENTS)) => Number(value) === 0 || Number(value) >= EVENTS,
    },
  ),
  certificate,
  settingControl(
    ['4.2.10', 'kubelet-client-rotation', 'Kubelets renew their client certificates'],
    { field: 'rotateCertificates', flag: 'rotate-certificates' },
    { expects: 'true', isCompliant: (value) => value === 'true' },
  ),
  gate,
  ciphers,
  settingControl(
    ['4.2.13', 'pod-processes', 'Pods have a PID limit'],
    { field: 'podPidsLimit', flag: 'pod-max-pids' },
    {
      expects: 'a number above 0',
      fix: 'in cluster.yaml: kubelet: { podPidsLimit: 4096 }',
      isCompliant: (value) => Number(value ?? -1) > 0,
    },
  ),
  settingControl(
    ['4.2.14', 'seccomp-default', 'Pods get a seccomp profile by default'],
    { field: 'seccompDefault', flag: 'seccomp-default' },
    {
      owner: 'you',
      expects: 'true',
      fix: 'in cluster.yaml: kubelet: { seccompDefault: true }',
      isCompliant: (value) => value === 'true',
    },
  ),
];

export const KUBE_PROXY_CONTROLS: readonly MachineControl[] = [
  programControl(['4.3.1', 'kube-proxy-metrics', 'kube-proxy serves metrics on loopback only'], 'kube-proxy', {
    expects: 'metricsBindAddress: 127.0.0.1:10249',
    reads: 'config',
    check: (program, _machine, spec) => {
      const field = fieldOf(program.files.config?.content, 'metricsBindAddress');
      const address = String(flagValue(program, 'metrics-bind-address') ?? (field || '127.0.0.1:10249'));
      const isSet = fieldOf(spec.kubeProxy, 'metricsBindAddress') !== undefined;
      const fix = isSet ? removeSettingFix('metricsBindAddress', 'spec.kubeProxy') : undefined;
      return toFinding(/^(127\.|localhost\b|\[::1\])/.test(address), `metricsBindAddress: ${address}`, fix);
    },
  }),
];
