// User access: short-lived client certificates, and the role bindings that give them permissions. Kubernetes cannot
// revoke a certificate, so each one gets its own group, and its bindings name that group. Deleting the bindings removes
// the permissions, and a later certificate of the same user does not restore them.
import { randomBytes } from 'node:crypto';
import * as z from 'zod';
import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import { parseJson } from '../../../core/text.ts';
import { clusterRoleBinding } from '../../../node/addons/rbac.ts';
import type { KubeObject } from '../../../node/object.ts';
import type { KeyPair } from '../../../pki/certificate.ts';
import { caHash, certificatesIn, inspectCertificate, isIssuedBy } from '../../../pki/inspect.ts';
import { didYouMean } from '../../../spec/mistakes/suggest.ts';
import type { V1ClusterRoleBinding, V1RoleBinding } from '../api-types.ts';
import { type KubeClient, unlessMissing } from '../client.ts';
import { applyObject } from '../objects.ts';
import { newClientCertificate } from './client-certificate.ts';

/** Annotation on every binding of a grant: the user and the expiry, as JSON. */
const RECORD_ANNOTATION = 'quorate/access';
/**
 * The same on the anchor of a grant: a RoleBinding without subjects that outlives the grant's namespaces. It has the
 * name of the bindings, so every release's revocation deletes it. A grant that has its anchor was never revoked.
 */
const ANCHOR_ANNOTATION = 'quorate/access-anchor';
const ANCHOR_NAMESPACE = 'kube-system';
/** The group of one certificate, and the name of its bindings: quorate:access:alice-3f9a12bc. */
export const GROUP_PREFIX = 'quorate:access:';
/** Every authenticated user has this role, so it grants nothing extra. */
const NO_ROLE = 'system:basic-user';

/** Ends every service account token that exists. */
export const END_TOKENS_COMMAND = 'quorate certs rotate-sa-key && quorate certs rotate-sa-key --finish --min-age 1s';

export interface AccessRequest {
  readonly user: string;
  /** The user also gets the permissions of these groups. */
  readonly groups: readonly string[];
  /** A ClusterRole. Absent: the user has only the permissions of `groups`. */
  readonly role?: string;
  /** Namespaces in which the role applies. Empty: cluster-wide. */
  readonly namespaces: readonly string[];
  readonly ttlMs: number;
}

export interface Access extends Omit<AccessRequest, 'ttlMs'> {
  /** alice-3f9a12bc */
  readonly id: string;
  /** Milliseconds since the Unix epoch. */
  readonly expiresMs: number;
}

/** Permissions that last until their binding is deleted. */
export interface ActiveAccess {
  readonly kind: 'User' | 'Group';
  readonly name: string;
  readonly role: string;
  /** Absent: everywhere. */
  readonly namespace?: string;
  readonly binding: string;
}

export interface AccessReport {
  /** The next to expire first. */
  readonly access: readonly Access[];
  /** Bindings of users and groups, without those of Kubernetes itself (system:…). */
  readonly standing: readonly ActiveAccess[];
}

/** Throws USAGE for a role or namespace that does not exist, KUBE_FAILED, API_UNREACHABLE, WAIT_TIMED_OUT. */
export async function grantAccess(
  ctx: Context,
  kube: KubeClient,
  { ttlMs, ...request }: AccessRequest,
): Promise<{ readonly access: Access; readonly pair: KeyPair }> {
  await refuseUnknown(kube, request);
  await removeBindings(
    kube,
    (await readBindings(kube)).filter(({ isOver }) => isOver),
  );
  const id = newId(request.user);
  const organizations = [...request.groups, GROUP_PREFIX + id];
  const identity = { commonName: request.user, organizations, ttlMs };
  const pair = await newClientCertificate(ctx, kube, `quorate-access-${id}`, identity);
  const access = { id, ...request, expiresMs: inspectCertificate(pair.certificate).notAfter.getTime() };
  const signer = trustedCas(kube).find((ca) => isIssuedBy(pair.certificate, ca));
  if (signer === undefined) {
    const text = 'the controller manager signed with a CA that the kubeconfigs of the cluster do not trust';
    throw new QuorateError('PKI_INVALID', text, { hint: 'run: quorate certs check' });
  }
  for (const binding of bindingsOf(access, signer)) await applyObject(kube, binding);
  return { access, pair };
}

export async function listAccess(kube: KubeClient): Promise<AccessReport> {
  const bindings = await readBindings(kube);
  return { access: accessIn(bindings.filter(({ isAnchor }) => !isAnchor)), standing: standingIn(bindings) };
}

/** The names of the grants that have a binding or an anchor. Throws KUBE_FAILED, API_UNREACHABLE. */
export async function readGrantNames(kube: KubeClient): Promise<readonly string[]> {
  const names = (await readBindings(kube)).map(({ binding }) => binding.metadata?.name ?? '');
  return names.filter((name) => name.startsWith(GROUP_PREFIX));
}

export interface RevokedAccess {
  readonly ended: readonly Access[];
  /** Permissions that the revoked certificates keep until they expire, through bindings of their user or groups. */
  readonly remaining: readonly ActiveAccess[];
}

/**
 * `who`: users, or ids for one certificate each. `remember` gets the names of their bindings. Throws ACCESS_NOT_FOUND,
 * KUBE_FAILED, API_UNREACHABLE.
 */
export async function revokeAccess(
  kube: KubeClient,
  who: readonly string[],
  remember: (names: readonly string[]) => Promise<void>,
): Promise<RevokedAccess> {
  const bindings = await readBindings(kube);
  const isMeant = ({ id, user }: Access, word: string) => word === id || word === user;
  const access = accessIn(bindings);
  const unknown = who.filter((word) => !access.some((one) => isMeant(one, word)));
  if (unknown.length > 0) {
    const text = `there is no valid certificate for ${unknown.join(', ')}`;
    throw new QuorateError('ACCESS_NOT_FOUND', text, { data: { unknown } });
  }
  const ended = access.filter((one) => who.some((word) => isMeant(one, word)));
  const names = ended.map(({ id }) => GROUP_PREFIX + id);
  const due = bindings.filter(({ binding, isOver }) => isOver || names.includes(binding.metadata?.name ?? ''));
  const anchors = due.filter(({ isAnchor }) => isAnchor);
  await removeBindings(
    kube,
    due.filter((one) => !anchors.includes(one)),
  );
  await remember(names);
  // Last, so that a run that was killed finds the grant again.
  await removeBindings(kube, anchors);
  const isLeft = ({ kind, name }: ActiveAccess) =>
    ended.some(({ user, groups }) => (kind === 'User' ? name === user : groups.includes(name)));
  return { ended, remaining: standingIn(bindings).filter(isLeft) };
}

export async function listRoles(kube: KubeClient): Promise<readonly string[]> {
  const { items } = await kube.list('ClusterRole');
  return items.map(({ metadata }) => metadata?.name ?? '');
}

export async function listNamespaces(kube: KubeClient): Promise<readonly string[]> {
  const { items } = await kube.list('Namespace');
  return items.map(({ metadata }) => metadata?.name ?? '');
}

async function refuseUnknown(kube: KubeClient, { role, namespaces }: Pick<Access, 'role' | 'namespaces'>) {
  if (role !== undefined) requireKnown('ClusterRole', [role], await listRoles(kube));
  if (namespaces.length > 0) requireKnown('namespace', namespaces, await listNamespaces(kube));
}

/** Kubernetes accepts a binding to a role that does not exist, and the binding then grants nothing. */
function requireKnown(what: string, names: readonly string[], known: readonly string[]): void {
  const unknown = names.find((name) => !known.includes(name));
  if (unknown === undefined) return;
  const meant = didYouMean(unknown, known);
  const offered = known.filter((name) => !isSystemName(name));
  const hint = meant === undefined ? `choose among: ${offered.join(', ')}` : `did you mean ${meant}?`;
  throw new QuorateError('USAGE', `the cluster has no ${what} "${unknown}"`, { hint });
}

/** True for users, groups and roles of Kubernetes' own components. */
export function isSystemName(name: string): boolean {
  return name.startsWith('system:');
}

/** Starts with the user name, to keep bindings readable. X.509 limits a group name to 64 characters. */
function newId(user: string): string {
  const words = user.toLowerCase().match(/[a-z0-9]+/g) ?? ['user'];
  return `${words.join('-').slice(0, 30)}-${randomBytes(4).toString('hex')}`;
}

/** `signer`: the CA certificate that signed the client certificate, as PEM. */
function bindingsOf(access: Access, signer: string): readonly KubeObject[] {
  const { id, user, groups, role = NO_ROLE, namespaces, expiresMs } = access;
  const name = GROUP_PREFIX + id;
  const everywhere = clusterRoleBinding(name, role, { kind: 'Group', name });
  const record = { user, groups, expires: new Date(expiresMs).toISOString(), authority: caHash(signer) };
  const metadata = { name, annotations: { [RECORD_ANNOTATION]: JSON.stringify(record) } };
  const inNamespace = (namespace: string) => ({
    ...everywhere,
    kind: 'RoleBinding',
    metadata: { ...metadata, namespace },
  });
  const bindings = namespaces.length === 0 ? [{ ...everywhere, metadata }] : namespaces.map(inNamespace);
  if (namespaces.includes(ANCHOR_NAMESPACE)) return bindings;
  const anchor = {
    ...clusterRoleBinding(name, NO_ROLE, { kind: 'Group', name }),
    subjects: [],
    kind: 'RoleBinding',
    metadata: { name, namespace: ANCHOR_NAMESPACE, annotations: { [ANCHOR_ANNOTATION]: JSON.stringify(record) } },
  };
  return [anchor, ...bindings];
}

/** The CA certificates that API servers trust: two during a rotation. */
function trustedCas(kube: KubeClient): readonly string[] {
  return certificatesIn(kube.ca);
}

const recordSchema = z.object({
  user: z.string(),
  groups: z.array(z.string()),
  expires: z.string().transform(Date.parse).pipe(z.number()),
  authority: z.string(),
});

interface FoundBinding {
  readonly binding: V1ClusterRoleBinding | V1RoleBinding;
  /** Absent for bindings that quorate did not create, and for a damaged record: both are listed in `standing`. */
  readonly record?: z.output<typeof recordSchema>;
  /** The certificate has expired, or its CA has been replaced. */
  readonly isOver: boolean;
  readonly isAnchor: boolean;
}

async function readBindings(kube: KubeClient): Promise<readonly FoundBinding[]> {
  const [everywhere, inNamespaces] = await Promise.all([kube.list('ClusterRoleBinding'), kube.list('RoleBinding')]);
  const trusted = trustedCas(kube).map(caHash);
  return [...everywhere.items, ...inNamespaces.items].map((binding) => {
    const { annotations } = binding.metadata ?? {};
    const record = grantIn(annotations);
    const isOver = record !== undefined && (record.expires <= Date.now() || !trusted.includes(record.authority));
    return { binding, record, isOver, isAnchor: annotations?.[ANCHOR_ANNOTATION] !== undefined };
  });
}

/** From the annotations of a binding or an anchor. */
export function grantIn(annotations: Readonly<Record<string, string>> = {}): FoundBinding['record'] {
  return recordSchema.safeParse(parseJson(annotations[RECORD_ANNOTATION] ?? annotations[ANCHOR_ANNOTATION])).data;
}

/** All bindings of one grant share a name across its namespaces. An anchor counts only if nothing else is left. */
function accessIn(bindings: readonly FoundBinding[]): readonly Access[] {
  const found = new Map<string, Access>();
  for (const { binding, record, isOver, isAnchor } of bindings) {
    if (record === undefined || isOver) continue;
    const { name = '', namespace } = binding.metadata ?? {};
    const id = name.slice(GROUP_PREFIX.length);
    if (isAnchor && bindings.some((one) => !one.isAnchor && one.record && one.binding.metadata?.name === name))
      continue;
    const role = binding.roleRef.name;
    const namespaces = [
      ...(found.get(id)?.namespaces ?? []),
      ...(namespace === undefined || isAnchor ? [] : [namespace]),
    ];
    const { user, groups, expires: expiresMs } = record;
    found.set(id, { id, user, groups, ...(role === NO_ROLE ? {} : { role }), namespaces, expiresMs });
  }
  return [...found.values()].sort((a, b) => a.expiresMs - b.expiresMs);
}

function standingIn(bindings: readonly FoundBinding[]): readonly ActiveAccess[] {
  return bindings
    .filter(({ record }) => record === undefined)
    .flatMap(({ binding: { metadata, roleRef, subjects = [] } }) =>
      subjects.flatMap(({ kind, name }): ActiveAccess[] => {
        if ((kind !== 'User' && kind !== 'Group') || isSystemName(name)) return [];
        const place = metadata?.namespace === undefined ? {} : { namespace: metadata.namespace };
        return [{ kind, name, role: roleRef.name, ...place, binding: metadata?.name ?? '' }];
      }),
    );
}

async function removeBindings(kube: KubeClient, bindings: readonly FoundBinding[]): Promise<void> {
  for (const { binding } of bindings) {
    const { name = '', namespace } = binding.metadata ?? {};
    const kind = namespace === undefined ? 'ClusterRoleBinding' : 'RoleBinding';
    // Another operator may have deleted the binding already.
    await unlessMissing(kube.delete(`delete the binding ${name}`, kind, { name, namespace }));
  }
}
