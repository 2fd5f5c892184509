// Rules of the API server's configuration that its types do not express (k8s.io/apiserver, pkg/apis/*/validation).
import { DEFAULTS } from '../../defaults.ts';
import { assignment, withDroppedFields } from '../../mistakes/fixes.ts';
import { formatPath, invalid, type SpecFinding, type SpecPath } from '../../problem.ts';
import { isMap } from '../../yaml/values.ts';
import type { SpecView } from '../view.ts';

const API_SERVER: SpecPath = ['spec', 'apiServer'];

const entriesOf = (value: unknown, field: string): readonly unknown[] => {
  const list = isMap(value) ? value[field] : undefined;
  return Array.isArray(list) ? list : [];
};

export function* checkAuthentication({ spec }: SpecView): Iterable<SpecFinding> {
  for (const [index, provider] of entriesOf(spec.apiServer?.authentication, 'jwt').entries()) {
    if (!isMap(provider)) continue;
    const path = [...API_SERVER, 'authentication', 'jwt', index];
    yield* checkIssuer(provider.issuer, [...path, 'issuer']);
    const mappings = isMap(provider.claimMappings) ? provider.claimMappings : {};
    yield* checkMapping(mappings.username, [...path, 'claimMappings', 'username'], true);
    yield* checkMapping(mappings.groups, [...path, 'claimMappings', 'groups'], false);
  }
}

function* checkIssuer(issuer: unknown, path: SpecPath): Iterable<SpecFinding> {
  if (!isMap(issuer)) {
    const example = { url: 'https://login.example.com', audiences: ['kubernetes'] };
    yield invalid(path, `${formatPath(path)} is missing`, `add: ${assignment(['issuer'], example)}`);
    return;
  }
  const { url, audiences, audienceMatchPolicy } = issuer;
  if (typeof url !== 'string' || !/^https:\/\/[^@?#]+$/.test(url)) {
    const message = `${formatPath([...path, 'url'])} must be an https:// URL without user, query and fragment`;
    const parts = /^(?:https?:\/\/)?([^?#]*@)?([^?#]*)(.*)$/s.exec(typeof url === 'string' ? url : '');
    const [, user, rest, query] = parts ?? [];
    const lost = [...(user ? ['the user'] : []), ...(query ? [query] : [])];
    yield invalid(
      [...path, 'url'],
      message,
      withDroppedFields(`write: url: https://${rest || 'login.example.com'}`, lost),
    );
  }
  if (!Array.isArray(audiences) || audiences.length === 0) {
    const message = `${formatPath(path)} has no audiences: tokens for other applications would be accepted`;
    yield invalid(
      [...path, 'audiences'],
      message,
      'add the client ID of the provider, for example: audiences: [ kubernetes ]',
    );
  } else if (audiences.length > 1 && audienceMatchPolicy === undefined) {
    const message = 'several audiences need a policy';
    yield invalid([...path, 'audiences'], message, 'add: audienceMatchPolicy: MatchAny');
  }
}

function* checkMapping(mapping: unknown, path: SpecPath, isRequired: boolean): Iterable<SpecFinding> {
  const name = String(path.at(-1));
  const { claim, expression, prefix } = isMap(mapping) ? mapping : {};
  if (claim === undefined && expression === undefined) {
    if (!isRequired && mapping === undefined) return;
    const example = assignment([name], { claim: name === 'username' ? 'email' : 'groups', prefix: 'oidc:' });
    yield invalid(path, `${formatPath(path)} needs a claim or an expression`, `write, for example: ${example}`);
  } else if (claim !== undefined && expression !== undefined) {
    yield invalid(path, `${formatPath(path)} has a claim and an expression`, 'remove one of the two');
  } else if (claim !== undefined && prefix === undefined) {
    const message = `${formatPath(path)} needs a prefix, which keeps these names apart from others, such as system:masters`;
    yield invalid(path, message, 'add, for example: prefix: "oidc:", or for none: prefix: ""');
  }
}

/** Kubelets need Node, and everything that quorate installs needs RBAC. */
export function* checkAuthorization({ spec }: SpecView): Iterable<SpecFinding> {
  const written = spec.apiServer?.extraArgs?.['authorization-mode'];
  if (written === undefined || written === null || isMap(written)) return;
  const modes = [written].flat().flatMap((text) => String(text).split(','));
  const missing = ['Node', 'RBAC'].filter((mode) => !modes.includes(mode));
  if (missing.length === 0) return;
  const all = [...['Node', 'RBAC'], ...modes.filter((mode) => !['Node', 'RBAC'].includes(mode))].join(',');
  const message = `authorization-mode lacks ${missing.join(' and ')}, without which nodes and add-ons stop working`;
  yield invalid([...API_SERVER, 'extraArgs', 'authorization-mode'], message, `write: authorization-mode: ${all}`);
}

/** Pods get a new token every hour. Until then, they present a token from the previous issuer. */
export function* checkTokenIssuer({ spec }: SpecView): Iterable<SpecFinding> {
  const written = spec.apiServer?.extraArgs?.['service-account-issuer'];
  if (written === undefined || written === null || isMap(written)) return;
  const issuers = [written].flat().map(String);
  const own = `https://kubernetes.default.svc.${spec.networking?.dnsDomain ?? DEFAULTS.dnsDomain}`;
  if (issuers.includes(own)) return;
  const message = `API servers would reject the current tokens of pods, which were issued by ${own}`;
  const fix = `write: ${assignment(['service-account-issuer'], [...issuers, own])}`;
  yield invalid([...API_SERVER, 'extraArgs', 'service-account-issuer'], message, fix);
}

export function* checkAuditRules({ spec }: SpecView): Iterable<SpecFinding> {
  const policy = spec.apiServer?.auditPolicy;
  if (!isMap(policy)) return;
  const path = [...API_SERVER, 'auditPolicy'];
  const rules = entriesOf(policy, 'rules');
  if (rules.length === 0 && (policy.rules === undefined || Array.isArray(policy.rules))) {
    yield invalid(path, 'an audit policy needs rules', 'write, for example: rules: [ { level: Metadata } ]');
  }
  for (const [index, rule] of rules.entries()) {
    if (!isMap(rule) || rule.level !== undefined) continue;
    const place = [...path, 'rules', index];
    yield invalid(place, `${formatPath(place)} has no level`, 'add: level: Metadata, Request, RequestResponse or None');
  }
}
