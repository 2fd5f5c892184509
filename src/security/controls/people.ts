// Controls of section 3: user authentication and audit logging.
import { type AuditedRequest, auditLevelFor } from '../audit-policy.ts';
import { FIX_RUN_UP, type MachineControl, toFinding } from '../control.ts';
import type { Program } from '../machine.ts';
import {
  type ControlHeader,
  fieldOf,
  flagsSetControl,
  flagValue,
  pendingRestartFinding,
  programControl,
} from './flags.ts';

const API = 'kube-apiserver';
const OIDC = 'in cluster.yaml: apiServer: { authentication: { jwt: … } }, as in docs/guides/settings.md';

/** Issuers whose users the API server accepts. */
function issuersOf(program: Program): readonly string[] {
  const flag = flagValue(program, 'oidc-issuer-url');
  const providers = (fieldOf(program.files['authentication-config']?.content, 'jwt') ?? []) as readonly unknown[];
  return [
    ...(flag === undefined ? [] : [flag]),
    ...providers.map((provider) => String(fieldOf(provider, 'issuer.url'))),
  ];
}

/** Never passes: a cluster does not record which credentials users were given. */
function signIn(head: ControlHeader, instead: string): MachineControl {
  return programControl(head, API, {
    owner: 'you',
    expects: 'an identity provider',
    fix: OIDC,
    reads: 'authentication-config',
    check: (program) => {
      const issuers = issuersOf(program);
      const found = issuers.length === 0 ? 'no identity provider' : `users can authenticate with ${issuers.join(', ')}`;
      return toFinding(false, `${found}; ${instead}`);
    },
  });
}

interface AuditDefinition extends AuditedRequest {
  /** Logging the body would leak secrets. */
  readonly isSecret?: true;
}

const DEFINITIONS: readonly AuditDefinition[] = [
  { verb: 'get', group: '', resource: 'secrets', isSecret: true },
  { verb: 'get', group: '', resource: 'configmaps', isSecret: true },
  { verb: 'create', group: 'authentication.k8s.io', resource: 'tokenreviews', isSecret: true },
  { verb: 'create', group: '', resource: 'pods' },
  { verb: 'update', group: 'apps', resource: 'deployments' },
  { verb: 'create', group: '', resource: 'pods/exec' },
  { verb: 'create', group: '', resource: 'pods/portforward' },
  { verb: 'get', group: '', resource: 'pods/proxy' },
  { verb: 'get', group: '', resource: 'services/proxy' },
];

const auditPolicy = programControl(
  ['3.2.2', 'audit-policy', 'The audit policy covers sensitive requests and logs no secrets'],
  API,
  {
    expects: 'metadata of Secrets, ConfigMaps and tokens; at least metadata of changed workloads, exec and proxies',
    fix: 'in cluster.yaml, correct apiServer.auditPolicy, or remove it to use the default policy',
    reads: 'audit-policy-file',
    check: (program) => {
      const policy = program.files['audit-policy-file']?.content;
      if (policy === undefined) return toFinding(false, 'there is no audit policy');
      const wrong = DEFINITIONS.flatMap(({ isSecret, ...request }) => {
        const level = auditLevelFor(policy, request);
        const isCompliant = isSecret ? level === 'Metadata' : level !== 'None';
        return isCompliant ? [] : [`${request.verb} ${request.resource}: ${level}`];
      });
      const found = wrong.length === 0 ? 'all of these are logged' : wrong.join(', ');
      return pendingRestartFinding(program, 'audit-policy-file', FIX_RUN_UP) ?? toFinding(wrong.length === 0, found);
    },
  },
);

export const AUTHN_AND_AUDIT_CONTROLS: readonly MachineControl[] = [
  signIn(
    ['3.1.1', 'people-certificates', 'Users do not authenticate with client certificates'],
    'a certificate cannot be revoked before it expires',
  ),
  signIn(
    ['3.1.2', 'people-service-accounts', 'Users do not authenticate with service account tokens'],
    'the cluster does not record who holds these tokens',
  ),
  signIn(
    ['3.1.3', 'people-bootstrap-tokens', 'Users do not authenticate with bootstrap tokens'],
    'quorate token list shows the tokens that are valid',
  ),
  flagsSetControl(['3.2.1', 'audit-policy-file', 'An audit policy is configured'], API, 'audit-policy-file'),
  auditPolicy,
];
