// Gives the API servers' certificates the endpoint's names, and checks what is presented at an address.

import { readServingFacts } from '../../cluster/certificates/served.ts';
import type { Observed } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { hostPort } from '../../core/network/host-port.ts';
import { waitFor } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { Machine } from '../../machines/machine.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import { apiPortOf } from '../../node/facts/layout.ts';
import { ENDPOINT_SAVED_DIR } from '../../node/paths.ts';
import { addNames } from '../../pki/add-names.ts';
import type { KeyPair } from '../../pki/certificate.ts';
import { canonicalSan, certificatesIn, isIssuedBy, tryParseCertificate } from '../../pki/inspect.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { SERIAL_LANE, type Step } from '../plan/step.ts';
import { allControlPlanes, type SeenMachine, seenMachines } from './addresses.ts';
import { endpointBackend } from './backend.ts';
import { verifyOrRollBack } from './rollback.ts';

/** An API server checks its files once a minute at the latest. */
const RELOAD_DEADLINE_MS = 150_000;

export function apiCertificateOf({ layout, certificates }: MachineFacts): string | undefined {
  return certificates[layout.apiServer?.certificateFile ?? ''];
}

function missingNames(pem: string | undefined, names: readonly string[]): readonly string[] {
  const sans = tryParseCertificate(pem)?.sans ?? [];
  return [...new Set(names.map(canonicalSan))].filter((name) => !sans.includes(name));
}

const namesOf = ({ endpoint, certSANs }: ClusterSpec): readonly string[] => [endpoint.host, ...certSANs];

/** Control planes whose certificate lacks a name, unless prepareMachines issues it. */
function lacking(spec: ClusterSpec, observed: Observed): readonly SeenMachine[] {
  const planes = endpointBackend(spec).planesToSign(spec, observed);
  return seenMachines(observed, spec.endpoint.isDirect ? [] : planes).filter(({ facts }) => {
    const pem = apiCertificateOf(facts);
    return pem !== undefined && missingNames(pem, namesOf(spec)).length > 0;
  });
}

export function certificateSteps(spec: ClusterSpec, observed: Observed): Step[] {
  return lacking(spec, observed).map((seen) => ({
    id: `${seen.machine.name}/certificate`,
    lane: SERIAL_LANE,
    machine: seen.machine.name,
    title: `add ${missingNames(apiCertificateOf(seen.facts), namesOf(spec)).join(', ')} to the API server's certificate`,
    why: 'it keeps its key and its other names, and the API server reloads it without a restart',
    run: async (ctx, { fleet }) => extend(ctx, fleet, seen, await readCa(ctx, fleet, observed)),
  }));
}

/** Throws PKI_INVALID, before any change, if a certificate cannot be signed again. */
export async function requireSigning(ctx: Context, fleet: Fleet, observed: Observed): Promise<void> {
  const planes = lacking(fleet.spec, observed);
  if (planes.length === 0) return;
  const ca = await readCa(ctx, fleet, observed);
  for (const { facts } of planes) await addNames(apiCertificateOf(facts) ?? '', ca, []);
}

async function readCa(ctx: Context, fleet: Fleet, observed: Observed): Promise<KeyPair> {
  for (const { machine, facts } of seenMachines(observed, allControlPlanes(fleet.spec, observed))) {
    const read = async (path: string) => textOf(await fleet.machine(machine.name).readFile(ctx, path));
    const { caFile } = facts.layout;
    const [certificate, privateKey] = [await read(caFile), await read(caFile.replace(/\.crt$/, '.key'))];
    if (certificate !== '' && privateKey.includes('PRIVATE KEY')) return { certificate, privateKey };
  }
  const names = namesOf(fleet.spec).join(', ');
  throw new QuorateError(
    'PKI_INVALID',
    `cannot add ${names} to the API servers' certificates: no control plane has ca.key`,
    {
      hint: 'have your CA issue apiserver.crt with these names on every control plane, then run: quorate up',
    },
  );
}

const textOf = (content: Uint8Array | undefined): string => Buffer.from(content ?? '').toString();

async function extend(ctx: Context, fleet: Fleet, seen: SeenMachine, ca: KeyPair): Promise<void> {
  const remote = fleet.machine(seen.machine.name);
  const path = seen.facts.layout.apiServer?.certificateFile ?? '';
  const before = {
    path,
    content: textOf(await remote.readFile(ctx, path)),
    mode: seen.facts.files[path]?.mode ?? 0o644,
  };
  const missing = missingNames(before.content, namesOf(fleet.spec));
  if (missing.length === 0) return;
  await remote.writeFiles(ctx, [
    { ...before, path: `${ENDPOINT_SAVED_DIR}/apiserver.crt` },
    { ...before, content: await addNames(before.content, ca, missing) },
  ]);
  const hint = `read why the API server did not load it: quorate kubectl -n kube-system logs kube-apiserver-${remote.name}`;
  await verifyOrRollBack(
    ctx,
    { what: `${path} on ${remote.name}`, hint },
    () => awaitOwnCertificate(ctx, fleet, seen),
    () => remote.writeFiles(ctx, [before]),
  );
}

/** Waits until a running API server presents the endpoint's names. Throws WAIT_TIMED_OUT. */
export async function awaitOwnCertificate(ctx: Context, fleet: Fleet, { machine, facts }: SeenMachine): Promise<void> {
  const { layout, certificates } = facts;
  if (layout.components['kube-apiserver']?.pid === undefined) return;
  const target = hostPort(layout.apiServer?.bindAddress ?? machine.address, apiPortOf(layout));
  const expected = { names: namesOf(fleet.spec), ca: certificates[layout.caFile] };
  const condition = `the API server on ${machine.name} presents a certificate for ${fleet.spec.endpoint.host}`;
  await waitFor(ctx, { condition, deadlineMs: RELOAD_DEADLINE_MS, intervalMs: 1_000 }, () =>
    checkPresented(ctx, fleet.machine(machine.name), target, expected),
  );
}

/** Makes a TLS connection from the machine. Returns true, or what is wrong. */
export async function checkPresented(
  ctx: Context,
  from: Machine,
  target: string,
  { names, ca }: { readonly names: readonly string[]; readonly ca: string | undefined },
): Promise<true | string> {
  const pem = (await readServingFacts(ctx, from, [{ name: 'API', target }])).presented[target];
  if (pem === undefined) return `${target} does not respond to ${from.name}`;
  if (ca !== undefined && !certificatesIn(ca).some((issuer) => isIssuedBy(pem, issuer)))
    return `${target} presents a certificate of another CA`;
  const missing = missingNames(pem, names);
  return missing.length === 0 || `the certificate at ${target} is not valid for ${missing.join(', ')}`;
}
