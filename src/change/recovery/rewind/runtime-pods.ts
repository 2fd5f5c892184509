// Lists and stops a node's pods through its runtime. The numbers are those of cri-api's api.proto.
import { request as httpRequest } from 'node:http';
import { connect as connectTls } from 'node:tls';
import type { V1ContainerPort, V1LifecycleHandler } from '../../../cluster/kube/api-types.ts';
import { socatTo } from '../../../cluster/kube/tunnel.ts';
import { mapLimit } from '../../../core/concurrency.ts';
import type { Context } from '../../../core/context.ts';
import { messageOf } from '../../../core/errors.ts';
import {
  protobufField,
  protobufFields,
  protobufMap,
  protobufNumber,
  protobufText,
} from '../../../core/formats/protobuf.ts';
import { escapeControlCharacters } from '../../../core/terminal/escape.ts';
import { firstLine, parseJson } from '../../../core/text.ts';
import { sleep, throwIfAborted } from '../../../core/time/wait.ts';
import type { CallRuntime } from '../../../machines/cri.ts';
import type { Machine } from '../../../machines/machine.ts';

export interface RunningContainer {
  readonly id: string;
  readonly sandbox: string;
  readonly graceSeconds: number;
  readonly preStop?: V1LifecycleHandler;
  readonly ports: readonly V1ContainerPort[];
}

export interface RunningPod {
  readonly uid: string;
  readonly namespace: string;
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly containers: readonly RunningContainer[];
}

/** A container whose state is unknown may still run. */
const [RUNNING, UNKNOWN] = [1, 3];
const DEFAULT_GRACE_SECONDS = 30;
/** The kubelet leaves a container this long after a hook that has used up the grace period. */
const LEAST_GRACE_SECONDS = 2;

/** The pods with a running container, without static pods. */
export async function listRunningPods(call: CallRuntime): Promise<readonly RunningPod[]> {
  const containers = protobufFields(await call('ListContainers', []), 1)
    .filter((one) => [RUNNING, UNKNOWN].includes(protobufNumber(one, 6)))
    .map(decodeContainer);
  const pods = new Map<string, RunningPod>();
  for (const sandbox of protobufFields(await call('ListPodSandbox', []), 1)) {
    const own = containers.filter((one) => one.sandbox === protobufText(sandbox, 1));
    if (own.length === 0 || protobufMap(sandbox, 6)['kubernetes.io/config.source'] !== 'api') continue;
    const [name = '', uid = '', namespace = ''] = [1, 2, 3].map((field) => protobufText(sandbox, 2, field));
    const earlier = pods.get(uid)?.containers ?? [];
    pods.set(uid, { uid, namespace, name, labels: protobufMap(sandbox, 5), containers: [...earlier, ...own] });
  }
  return [...pods.values()];
}

/** The kubelet writes these annotations, to stop a container without its pod (pkg/kubelet/kuberuntime/labels.go). */
function decodeContainer(message: Buffer): RunningContainer {
  const annotations = protobufMap(message, 9);
  return {
    id: protobufText(message, 1),
    sandbox: protobufText(message, 2),
    graceSeconds: Number(annotations['io.kubernetes.pod.terminationGracePeriod'] ?? DEFAULT_GRACE_SECONDS),
    preStop: parseJson(annotations['io.kubernetes.container.preStopHandler']) as V1LifecycleHandler | undefined,
    ports: (parseJson(annotations['io.kubernetes.container.ports']) ?? []) as readonly V1ContainerPort[],
  };
}

export const graceSecondsOf = ({ containers }: RunningPod): number =>
  Math.max(...containers.map(({ graceSeconds }) => graceSeconds));

export const podName = ({ namespace, name }: Pick<RunningPod, 'namespace' | 'name'>): string => `${namespace}/${name}`;

/** As the kubelet: the preStop hook, the image's stop signal, and SIGKILL at the end of the grace period. */
export async function stopPod(ctx: Context, machine: Machine, call: CallRuntime, pod: RunningPod): Promise<void> {
  await mapLimit(pod.containers, pod.containers.length, async (container) => {
    const endMs = Date.now() + container.graceSeconds * 1000;
    try {
      if (container.graceSeconds > 0) await runPreStop(ctx, machine, call, container);
    } catch (error) {
      throwIfAborted(ctx);
      const text = `the preStop hook of ${podName(pod)} failed: ${firstLine(messageOf(error))}`;
      ctx.emit('warning', { text: escapeControlCharacters(text) });
    }
    const seconds = Math.max(LEAST_GRACE_SECONDS, Math.ceil((endMs - Date.now()) / 1000));
    await call('StopContainer', [protobufField(1, container.id), protobufField(2, seconds)], seconds * 1000);
  });
}

async function runPreStop(ctx: Context, machine: Machine, call: CallRuntime, container: RunningContainer) {
  const { id, preStop, graceSeconds } = container;
  if (preStop?.sleep) await sleep(Math.min(preStop.sleep.seconds, graceSeconds) * 1000, ctx);
  if (preStop?.httpGet) await sendHook(ctx, machine, call, container, preStop.httpGet);
  if (preStop?.exec === undefined) return;
  const command = (preStop.exec.command ?? []).map((word) => protobufField(2, word));
  const fields = [protobufField(1, id), ...command, protobufField(3, graceSeconds)];
  // The runtime's error can quote the command, and its output can have secrets.
  const response = await call('ExecSync', fields, graceSeconds * 1000).catch(() => undefined);
  if (response === undefined) throw new Error('its command did not start, or did not end in the grace period');
  if (protobufNumber(response, 3) !== 0) throw new Error(`its command exited with ${protobufNumber(response, 3)}`);
}

/** From the node, and without checking the certificate, as the kubelet sends it. */
async function sendHook(
  ctx: Context,
  machine: Machine,
  call: CallRuntime,
  { sandbox, ports, graceSeconds }: RunningContainer,
  hook: NonNullable<V1LifecycleHandler['httpGet']>,
): Promise<void> {
  const podIp = protobufText(await call('PodSandboxStatus', [protobufField(1, sandbox)]), 1, 5, 1);
  const host = hook.host || podIp || machine.address;
  if (!/^[\w.:-]+$/.test(host)) throw new Error('its host is no name or address');
  const port = ports.find(({ name }) => name === hook.port)?.containerPort ?? Number(hook.port);
  const line = await machine.open(ctx, socatTo({ host, port }));
  const headers = Object.fromEntries((hook.httpHeaders ?? []).map(({ name, value }) => [name, value]));
  const path = `/${(hook.path ?? '').replace(/^\//, '')}`;
  const createConnection = () =>
    hook.scheme === 'HTTPS' ? connectTls({ socket: line, rejectUnauthorized: false }) : line;
  let timer: NodeJS.Timeout | undefined;
  try {
    await new Promise((resolve, reject) => {
      timer = setTimeout(() => reject(new Error('no response in the grace period')), graceSeconds * 1000);
      line.on('error', reject);
      const options = { host, port, path, headers, createConnection };
      httpRequest(options, (response) => response.on('close', resolve).resume())
        .on('error', reject)
        .end();
    });
  } finally {
    clearTimeout(timer);
    line.destroy();
  }
}
