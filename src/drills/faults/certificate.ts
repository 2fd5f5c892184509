// A component serves with an expired certificate.
import { basename } from 'node:path';
import type { Toolbox } from '../../change/plan/toolbox.ts';
import type { Context } from '../../core/context.ts';
import { expectedCertificates } from '../../pki/expected.ts';
import { issueCertificates } from '../../pki/issue.ts';
import type { MachineSpec } from '../../spec/types.ts';
import { type ActiveFault, type Fault, type FaultOptions, textOption } from './fault.ts';
import { componentOf, componentVariables } from './process.ts';
import { faultDirectory, scriptFault } from './script-fault.ts';
import certificateExpiredScript from './scripts/certificate-expired.sh';

/** Paths without .crt and .key. Includes etcd's peer certificate, or the member would still vote. */
const SERVED: Readonly<Record<string, readonly string[]>> = {
  'kube-apiserver': ['/etc/kubernetes/pki/apiserver'],
  etcd: ['/etc/kubernetes/pki/etcd/server', '/etc/kubernetes/pki/etcd/peer'],
};

function served(options: FaultOptions): readonly string[] {
  return SERVED[textOption(options, 'component')] ?? [];
}

const script = scriptFault({
  name: 'certificate-expired',
  title: (targets, options) =>
    `${textOption(options, 'component')} of ${targets.join(', ')} serves an expired certificate`,
  script: certificateExpiredScript,
  variables: (machine, { options }) => ({
    ...componentVariables(componentOf(options), machine),
    PAIRS: served(options).join(' '),
  }),
});

/** Option: `component` kube-apiserver or etcd. */
export const certificateExpired: Fault = {
  ...script,
  prepare: async (ctx, tools, fault) => {
    await script.prepare?.(ctx, tools, fault);
    await Promise.all(fault.targets.map((machine) => placeExpired(ctx, tools, fault, machine)));
  },
};

/** Certificates are valid for a year, so these expired a year ago. */
const TWO_YEARS_MS = 2 * 366 * 86_400_000;

async function placeExpired(ctx: Context, tools: Toolbox, fault: ActiveFault, machine: MachineSpec): Promise<void> {
  const paths = served(fault.options).map((pair) => `${pair}.crt`);
  const wanted = expectedCertificates(tools.fleet.spec, machine).filter(({ path }) => paths.includes(path));
  const shared = await tools.shared(ctx);
  const files = await issueCertificates(shared, tools.fleet.spec, wanted, {
    nowMs: Date.now() - TWO_YEARS_MS,
    redactor: ctx.redactor,
  });
  const dir = faultDirectory(fault);
  await tools.fleet.machine(machine.name).writeFiles(
    ctx,
    files.map(({ path, content }) => ({ path: `${dir}/expired-${basename(path)}`, content, mode: 0o600 })),
  );
}
