// Pods with a different marker in every free-text field, and one way to fail each. They need only the pause image.
import { PAUSE } from './charts.ts';

const marker = (field: string) => `marker-${field}`;

/** What the kubelet and containerd log at their default verbosity, so that a test has something to remove. */
export const LOGGED_MARKERS = ['probe-command', 'start-command', 'post-start', 'host-path', 'gone-probe'].map(marker);

function pod(namespace: string, name: string, container: object = {}, spec: object = {}): object {
  const own = (field: string) => marker(`${name}-${field}`);
  const httpGet = {
    port: 81,
    path: `/${own('path')}?a=${own('query')}`,
    httpHeaders: [{ name: 'X-A', value: own('header') }],
  };
  const app = {
    ...{ name: 'app', image: PAUSE, command: ['/pause', own('flag')], args: [`--a=${own('argument')}`] },
    env: [{ name: 'A', value: own('variable') }],
    terminationMessagePath: `/dev/${own('termination')}`,
    volumeMounts: [{ name: 'files', mountPath: `/${own('mount')}`, subPath: own('sub-path') }],
    readinessProbe: { httpGet, periodSeconds: 2 },
    lifecycle: { preStop: { exec: { command: [`/${own('pre-stop')}`] } } },
    ...container,
  };
  return {
    ...{ apiVersion: 'v1', kind: 'Pod', metadata: { namespace, name, annotations: { note: own('annotation') } } },
    spec: {
      ...{ terminationGracePeriodSeconds: 2, hostname: own('hostname'), containers: [app] },
      volumes: [{ name: 'files', emptyDir: {} }],
      hostAliases: [{ ip: '127.0.0.2', hostnames: [own('alias')] }],
      dnsConfig: { searches: [own('search')], options: [{ name: 'a', value: own('option') }] },
      tolerations: [{ key: 'a', value: own('toleration') }],
      ...spec,
    },
  };
}

/** In kube-system, their events are collected too. */
export function failingPods(): object {
  const exec = (...command: string[]) => ({ exec: { command }, periodSeconds: 2, failureThreshold: 1000 });
  const volume = (source: object) => ({ volumes: [{ name: 'files', ...source }] });
  const items = ['failing', 'kube-system'].flatMap((namespace) => [
    pod(namespace, 'probe', { livenessProbe: exec('/pause', `-p${marker('probe-command')}`, '$(A)') }),
    pod(namespace, 'grpc', { startupProbe: { grpc: { port: 82, service: marker('service') }, periodSeconds: 2 } }),
    pod(namespace, 'start', { command: [`/${marker('start-command')}`] }),
    pod(namespace, 'directory', { workingDir: `/pause/${marker('directory')}` }),
    pod(namespace, 'hook', {
      lifecycle: { postStart: { exec: { command: [`/${marker('post-start')}`, marker('b')] } } },
    }),
    pod(namespace, 'request', { lifecycle: { postStart: { httpGet: { port: 81, path: `/${marker('hook-path')}` } } } }),
    pod(namespace, 'mount', { volumeMounts: [{ name: 'files', mountPath: `/pause/${marker('bad-mount')}` }] }),
    pod(namespace, 'host', {}, volume({ hostPath: { path: `/${marker('host-path')}`, type: 'Directory' } })),
    pod(namespace, 'nul', { env: [{ name: 'A', value: `${marker('nul')}\0` }] }),
    pod(
      namespace,
      'sysctl',
      {},
      { securityContext: { sysctls: [{ name: 'net.ipv4.tcp_syncookies', value: marker('sysctl') }] } },
    ),
    pod(namespace, 'pending', {}, { nodeSelector: { a: marker('selector') } }),
  ]);
  const gone = pod('failing', 'gone', { livenessProbe: exec('/pause', marker('gone-probe')) });
  return { apiVersion: 'v1', kind: 'List', items: [...items, gone] };
}
