// The API server refuses --oidc-* beside its AuthenticationConfiguration, so the fix is their translation. It follows
// k8s.io/kubernetes, pkg/kubeapiserver/options/authentication.go.
import { assignment, withDroppedFields } from '../../mistakes/fixes.ts';
import { didYouMean } from '../../mistakes/suggest.ts';
import { invalid, type SpecFinding } from '../../problem.ts';
import { type Fields, isMap, isScalar } from '../../yaml/values.ts';
import type { FlagSet } from './flags.ts';

const SINGLE = ['issuer-url', 'username-claim', 'username-prefix', 'groups-claim', 'groups-prefix'];
const REPEATED = ['client-id', 'required-claim'];

const NO_FIELD: ReadonlyMap<string, string> = new Map([
  ['ca-file', 'put the PEM text of that file into issuer.certificateAuthority'],
  ['signing-algs', 'there is no such field, and all asymmetric algorithms are accepted'],
]);

export const isOidcFlag = (name: string): boolean => /^-*oidc-/.test(name);

/** Values by the name after `oidc-`. */
type OidcFlags = ReadonlyMap<string, readonly unknown[]>;

/** `hasProviders`: apiServer.authentication already has providers, which must be kept. */
export function oidcFinding({ args, path }: FlagSet, names: readonly string[], hasProviders: boolean): SpecFinding {
  const flags = new Map<string, readonly unknown[]>();
  for (const name of names) {
    const [key, value] = [name.replace(/^-*oidc-/, ''), args[name]];
    const values = isMap(value) && key === 'required-claim' ? Object.entries(value).map(asPair) : [value].flat();
    flags.set(key, [...(flags.get(key) ?? []), ...values]);
  }
  const provider = providerOf(flags);
  const fix = hasProviders
    ? `add to apiServer.authentication: ${assignment(['jwt'], [provider])}`
    : `write in apiServer: ${assignment(['authentication'], { jwt: [provider] })}`;
  const examples = ['issuer-url', 'client-id'].filter((name) => textsOf(flags, name).length === 0);
  const missing = examples.map((name) => `; --oidc-${name} is missing, so correct its example value`).join('');
  const written = names.map((name) => name.replace(/^-*/, '--')).join(', ');
  return invalid(
    [...path, names[0] ?? ''],
    `kube-apiserver reads OIDC providers from its AuthenticationConfiguration, not from ${written}`,
    withDroppedFields(fix + missing, lossesOf(flags)),
    { at: 'key' },
  );
}

const asPair = ([claim, value]: readonly [string, unknown]): unknown => (isScalar(value) ? `${claim}=${value}` : value);

function textsOf(flags: OidcFlags, name: string): readonly string[] {
  return (flags.get(name) ?? []).filter((value) => isScalar(value) && value !== '').map(String);
}

function providerOf(flags: OidcFlags): Fields {
  const of = (name: string) => textsOf(flags, name).at(-1);
  const url = of('issuer-url') ?? 'https://login.example.com';
  const audiences = [...new Set(textsOf(flags, 'client-id'))];
  const claim = of('username-claim') ?? 'sub';
  const prefix = of('username-prefix') ?? (claim === 'email' ? '' : `${url}#`);
  const groups = of('groups-claim');
  const rules = [...requiredClaims(flags)].map(([name, requiredValue]) => ({ claim: name, requiredValue }));
  return {
    issuer: {
      url,
      audiences: audiences.length === 0 ? ['kubernetes'] : audiences,
      ...(audiences.length > 1 ? { audienceMatchPolicy: 'MatchAny' } : {}),
    },
    ...(rules.length === 0 ? {} : { claimValidationRules: rules }),
    claimMappings: {
      username: { claim, prefix: prefix === '-' ? '' : prefix },
      ...(groups === undefined ? {} : { groups: { claim: groups, prefix: of('groups-prefix') ?? '' } }),
    },
  };
}

/** Each flag holds exactly one pair, because the value may contain commas. */
function requiredClaims(flags: OidcFlags): ReadonlyMap<string, string> {
  return new Map(textsOf(flags, 'required-claim').map(pairOf));
}

function pairOf(text: string): readonly [claim: string, value: string] {
  const [claim = '', ...value] = text.split('=');
  return [claim.trim(), value.join('=').trim()];
}

function lossesOf(flags: OidcFlags): readonly string[] {
  const known = [...SINGLE, ...REPEATED, ...NO_FIELD.keys()];
  return [...flags].flatMap(([name, values]) =>
    values.flatMap((value, index) => {
      const lost = (why: string) => [`--oidc-${name}${isScalar(value) ? `=${value}` : ''} (${why})`];
      if (!known.includes(name)) {
        const meant = didYouMean(name, known);
        return lost(meant === undefined ? 'no such flag' : `no such flag: correct it to oidc-${meant} first`);
      }
      if (NO_FIELD.has(name)) return lost(NO_FIELD.get(name) ?? '');
      if (!isScalar(value)) return lost('its value is not text');
      if (name === 'groups-prefix' && textsOf(flags, 'groups-claim').length === 0) return lost('no groups claim');
      const [claim, required] = pairOf(String(value));
      const isReplaced = SINGLE.includes(name)
        ? index < values.length - 1
        : name === 'required-claim' && requiredClaims(flags).get(claim) !== required;
      return isReplaced && value !== '' ? lost('a later value replaces it') : [];
    }),
  );
}
