// The owner's load balancer, when control planes join. quorate changes none of its existing files.
import type { Context } from '../../core/context.ts';
import { hostPort } from '../../core/host-port.ts';
import { scaled } from '../../core/time-factor.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { apiPortOf } from '../../node/layout.ts';
import { isOurs } from '../../spec/owners.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { readFiles, type TextFile } from './host.ts';
import { copyFiles, hostPathsOf } from './join-files.ts';
import type { Model } from './machines.ts';
import { forHost } from './node-software.ts';

const BALANCER_POD = /kube-vip|haproxy|keepalived|nginx/;
/** Health checks need a few seconds to find a new backend. */
const ATTEMPTS = 40;

/** For the plan. Undefined if the load balancer is quorate's. */
export function backendAdvice(spec: ClusterSpec, machines: readonly MachineSpec[], port: number): string | undefined {
  if (isOurs(spec, 'balancer') || machines.length === 0) return undefined;
  const backends = machines.map(({ address }) => hostPort(address, port)).join(' and ');
  return `the load balancer at ${spec.endpoint.authority} needs ${backends} as ${machines.length === 1 ? 'a backend' : 'backends'}, with a health check of /readyz`;
}

/** A file of the model's balancer, for a machine that must not take the virtual IP at once. Pure. */
export function asStandby(file: TextFile): TextFile {
  // Only the first control plane has super-admin.conf.
  const content = file.content
    .replace(/\bstate MASTER\b/, 'state BACKUP')
    .replaceAll('/super-admin.conf', '/admin.conf');
  return { ...file, content };
}

/** Copies the static pods of the model's load balancer, with the files that they mount. */
export async function copyBalancerPods(ctx: Context, fleet: Fleet, machine: MachineSpec, model: Model): Promise<void> {
  const [host, source] = [fleet.machine(machine.name), fleet.machine(model.machine.name)];
  const paths = Object.entries(model.facts.layout.staticPods).flatMap(([name, path]) =>
    BALANCER_POD.test(name) ? path : [],
  );
  for (const manifest of await readFiles(ctx, source, paths)) {
    const mounts = hostPathsOf([manifest]).flatMap(({ path }) =>
      /^\/(usr\/local\/)?etc\/(?!ssl|pki|localtime|kubernetes\/?$|kubernetes\/(pki|(super-)?admin))./.test(path)
        ? path
        : [],
    );
    const settings = await readFiles(ctx, source, mounts);
    if (settings.some(({ content }) => /^\s*unicast_peer/m.test(content))) {
      const text = `${host.name} did not get ${manifest.path}: keepalived lists its peers, so add ${host.address} on every machine`;
      ctx.emit('warning', { text });
      continue;
    }
    // A list of backends has the model's address too, which must stay.
    const wanted = [...settings, forHost(manifest, source, host)].map(asStandby);
    const present = await readFiles(
      ctx,
      host,
      wanted.map(({ path }) => path),
    );
    const files = wanted.filter((file) => !present.some(({ path }) => path === file.path));
    await copyFiles(ctx, host, { files, directories: [] });
  }
}

/** Each API server has a certificate of its own, which shows who answers behind the endpoint. */
const VERIFY_SCRIPT = `own=$(openssl x509 -noout -fingerprint -in "$2") || exit 1
for _ in $(seq "$3"); do
  seen=$(timeout "$4" openssl s_client -connect "$1" < /dev/null 2> /dev/null | openssl x509 -noout -fingerprint)
  [ "$seen" != "$own" ] || exit 0
  sleep 0.3
done
exit 1`;

/** Only warns: kube-vip, and a balancer with standby servers, send all connections to one control plane. */
export async function verifyBackend(
  ctx: Context,
  fleet: Fleet,
  machine: MachineSpec,
  { facts: { layout } }: Model,
): Promise<void> {
  const { authority } = fleet.spec.endpoint;
  const args = [authority, layout.apiServer?.certificateFile ?? '', String(scaled(ATTEMPTS)), String(scaled(2))];
  const options = { allowFailure: true, timeoutMs: 120_000 };
  const { exitCode } = await fleet
    .machine(machine.name)
    .exec(ctx, ['sh', '-c', VERIFY_SCRIPT, 'verify', ...args], options);
  const backend = hostPort(machine.address, apiPortOf(layout));
  if (exitCode === 0) ctx.emit('note', { text: `the load balancer at ${authority} sends connections to ${backend}` });
  else
    ctx.emit('warning', {
      text: `no connection to ${authority} reached ${machine.name}: check that ${backend} is a backend of the load balancer`,
    });
}
