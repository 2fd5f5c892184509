// Whoever follows the fixes gets a valid file, and each part that they wrote is in it or was named.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { namesIn, UPSTREAM } from '../../../../src/spec/upstream/table.ts';
import { deepMerge, type Fields, ownValue } from '../../../../src/spec/yaml/values.ts';
import { clusterWith, followFixes, problemsOf } from '../../../helpers/spec/follow-fix.ts';

const fixed = (settings: string) => followFixes(clusterWith(parse(settings)));
const ISSUER = 'oidc-issuer-url: https://id.example.com, oidc-client-id: k8s';

describe('the fix for --oidc-* flags', () => {
  const providers = (flags: string, more = '') => {
    const { file, said } = fixed(`apiServer: { extraArgs: ${flags}${more} }`);
    return { jwt: ownValue(file, ['spec', 'apiServer', 'authentication', 'jwt']), said };
  };

  it('keeps the rule that says who may sign in', () => {
    const { jwt, said } = providers(`{ ${ISSUER}, oidc-username-claim: email, oidc-required-claim: hd=example.com }`);
    expect(jwt).toEqual([
      {
        issuer: { url: 'https://id.example.com', audiences: ['k8s'] },
        claimValidationRules: [{ claim: 'hd', requiredValue: 'example.com' }],
        claimMappings: { username: { claim: 'email', prefix: '' } },
      },
    ]);
    expect(said).not.toContain('leaves out');
  });

  it.each([
    `{ ${ISSUER}, oidc-required-claim: [hd=a, "dn=o=x,c=y"] }`,
    `{ ${ISSUER}, oidc-required-claim: { hd: a, dn: "o=x,c=y" } }`,
    `{ ${ISSUER}, oidc-required-claim: hd=a, --oidc-required-claim: "dn=o=x,c=y" }`,
    '[{ name: oidc-required-claim, value: hd=a }, { name: oidc-required-claim, value: "dn=o=x,c=y" }]',
  ])('keeps all rules of %s', (flags) => {
    const rules = [
      { claim: 'hd', requiredValue: 'a' },
      { claim: 'dn', requiredValue: 'o=x,c=y' },
    ];
    expect(providers(flags).jwt).toMatchObject([{ claimValidationRules: rules }]);
  });

  it.each([
    ['""', 'https://id.example.com#'],
    ['"-"', ''],
  ])('reads the prefix %s as the API server does', (written, prefix) => {
    const { jwt } = providers(`{ ${ISSUER}, oidc-username-prefix: ${written} }`);
    expect(jwt).toMatchObject([{ claimMappings: { username: { claim: 'sub', prefix } } }]);
  });

  it('names what it cannot carry over', () => {
    const { said } = providers(
      `{ ${ISSUER}, oidc-ca-file: /ca.pem, oidc-signing-algs: RS256, oidc-require-claim: a=b }`,
    );
    expect(said).toContain('--oidc-ca-file=/ca.pem (put the PEM text of that file into issuer.certificateAuthority)');
    expect(said).toContain('--oidc-signing-algs=RS256 (');
    expect(said).toContain('--oidc-require-claim=a=b (no such flag: correct it to oidc-required-claim first)');
  });

  it('leaves the providers that the file has', () => {
    const other = '{ issuer: { url: https://a, audiences: [a] }, claimMappings: { username: { expression: x } } }';
    expect(providers(`{ ${ISSUER} }`, `, authentication: { jwt: [${other}] }`).jwt).toHaveLength(2);
  });

  it('is not forgotten for flags of another component', () => {
    const [problem] = problemsOf(clusterWith({ scheduler: { extraArgs: { 'oidc-client-id': 'a' } } }));
    expect(problem?.fix).toBe('it is a flag of kube-apiserver: move it to spec.apiServer.extraArgs');
  });
});

/** [what is written, what the fixes make of it] */
const CARRIED: readonly (readonly [string, string])[] = [
  [
    'kubelet: { podPidsLimit: 77, extraArgs: { system-reserved: "cpu=500m,memory=1Gi", image-gc-high-threshold: "91" } }',
    'kubelet: { podPidsLimit: 77, systemReserved: { cpu: 500m, memory: 1Gi }, imageGCHighThresholdPercent: 91 }',
  ],
  [
    'kubelet: { kubelet-arg: [max-pods=201, "eviction-hard=memory.available<501Mi"] }',
    'kubelet: { maxPods: 201, evictionHard: { memory.available: 501Mi } }',
  ],
  ['kubelet: { kube-reserved: cpu=250m, v: 4 }', 'kubelet: { kubeReserved: { cpu: 250m }, logging: { verbosity: 4 } }'],
  ['kubelet: { allowedUnsafeSysctls: "net.a,net.b" }', 'kubelet: { allowedUnsafeSysctls: [net.a, net.b] }'],
  [
    'kubelet: { evictionMinimumReclaim: [nodefs.available=3Gi] }',
    'kubelet: { evictionMinimumReclaim: { nodefs.available: 3Gi } }',
  ],
  ['kubelet: { extraConfig: { eventBurst: 33 } }', 'kubelet: { eventBurst: 33 }'],
  ['kubelet: { syncFrequency: 500 ms }', 'kubelet: { syncFrequency: 500ms }'],
  ['kubeProxy: { clusterCIDR: "", oomScoreAdj: -5 }', 'kubeProxy: { oomScoreAdj: -5 }'],
  ['kubelet: { clusterDomain: corp.local }', 'networking: { dnsDomain: corp.local }'],
  ['kubeProxy: { extraArgs: { conntrack-min: "131" } }', 'kubeProxy: { conntrack: { min: 131 } }'],
  ['scheduler: { extraArgs: { registry-qps: "17" } }', 'kubelet: { registryPullQPS: 17 }'],
  ['controllerManager: { extraArgs: { cluster-cidr: 10.244.0.0/16 } }', 'networking: { podSubnet: 10.244.0.0/16 }'],
  ['serviceSubnet: 10.96.0.0/16', 'networking: { serviceSubnet: 10.96.0.0/16 }'],
  [
    'etcd: { local: { extraArgs: "--snapshot-count=5001 --log-level warn" } }',
    'etcd: { extraArgs: { snapshot-count: "5001", log-level: warn } }',
  ],
  ['security: { podSecurity: { enforce: hardened } }', 'security: { podSecurity: { enforce: baseline } }'],
  [
    'apiServer: { extraArgs: { token-auth-file: /etc/kubernetes/t.csv, tracing-config-file: /srv/t/a.yaml } }',
    'apiServer: { extraVolumes: [{ mountPath: /etc/kubernetes/t.csv }, { mountPath: /srv/t }] }',
  ],
  ['kubelet: { cpuManagerPolicy: Static }', 'kubelet: { cpuManagerPolicy: static }'],
  [
    'kubelet: { evictionSoft: { nodefs.available: 20% } }',
    'kubelet: { evictionSoftGracePeriod: { nodefs.available: 1m30s } }',
  ],
];

/** [what is written, how the fix names what it leaves out] */
const NAMED: readonly (readonly [string, string])[] = [
  ['kubelet: { extraArgs: { root-dir: /data } }', 'root-dir: /data (KubeletConfiguration v1.37 has no field for it)'],
  [
    'kubelet: { extraArgs: { node-labels: a=b } }',
    'node-labels: a=b (cluster.yaml sets it as the labels of the machine)',
  ],
  ['kubelet: { maxPods: 90, extraArgs: { max-pods: 91 } }', 'maxPods: 90 (max-pods replaces it)'],
  ['kubelet: { extraArgs: { max-pods: many } }', 'max-pods: many (its value does not fit the field maxPods)'],
  ['apiServer: { extraArgs: { event-ttl: [1h, 2h] } }', 'write: event-ttl: 2h; this leaves out 1h'],
  ['plugins: { metallb: true, ingress: nginx }', 'remove it with its fields (metallb, ingress)'],
];

describe('a fix', () => {
  it.each(CARRIED)('carries over %s', (written, expected) => {
    expect(fixed(written).file.spec).toMatchObject(parse(expected));
  });

  it.each(NAMED)('names what it leaves out of %s', (written, named) => {
    expect(fixed(written).said).toContain(named);
  });

  it('never says to delete a second document or a second block', () => {
    const file = JSON.stringify(clusterWith({}));
    expect(problemsOf(`${file}\n---\nkind: KubeletConfiguration\n`).map(({ fix }) => fix)).toEqual([
      'keep one document in this file: move the fields of KubeletConfiguration to spec.kubelet, and other documents to files of their own',
    ]);
    const twice = file.replace('"machines"', '"kubelet": { "maxPods": 9 }, "kubelet": { "eventBurst": 9 }, "machines"');
    expect(problemsOf(twice).map(({ fix }) => fix)).toEqual(['move its fields into the kubelet of line 1']);
  });
});

describe('following all fixes', () => {
  const word = fc.stringMatching(/^w[a-z]{5}$/);
  const oidcValue = (flag: string) =>
    word.map(
      (text) => ({ 'oidc-issuer-url': `https://${text}`, 'oidc-required-claim': `${text}=${text}x` })[flag] ?? text,
    );
  const OIDC = namesIn(UPSTREAM.flags['kube-apiserver'], 37).filter((flag) => flag.startsWith('oidc-'));
  const repeated = (flag: string) =>
    fc.oneof(oidcValue(flag), fc.array(oidcValue(flag), { minLength: 2, maxLength: 3 }));
  const oidc = fc.record(Object.fromEntries(OIDC.map((flag) => [flag, repeated(flag)])), { requiredKeys: [] });
  const number = fc.integer({ min: 1001, max: 9999 });
  const kubeletFlags = fc.record(
    {
      'pod-max-pids': number.map(String),
      'event-qps': number,
      'system-reserved': fc.tuple(number, number).map(([cpu, memory]) => `cpu=${cpu}m,memory=${memory}Mi`),
      'eviction-soft': number.map((memory) => `memory.available<${memory}Mi`),
      'allowed-unsafe-sysctls': fc.array(word, { minLength: 1, maxLength: 3 }),
      'runtime-request-timeout': number.map((seconds) => `${seconds}s`),
      'root-dir': word,
      'max-open-files': word,
    },
    { requiredKeys: [] },
  );
  /** As quorate, kubeadm and RKE2 write flags. */
  const inSomeForm = (flags: fc.Arbitrary<Fields>) =>
    fc.tuple(flags, fc.nat(2)).map(([map, form]) => {
      const pairs = Object.entries(map).flatMap(([name, all]) => [all].flat().map((value) => ({ name, value })));
      return pairs.length === 0 ? undefined : [map, pairs, pairs.map(({ name, value }) => `--${name}=${value}`)][form];
    });

  it('gives a valid file for flags in any form, and drops no value silently', async () => {
    await fc.assert(
      fc.property(inSomeForm(oidc), inSomeForm(kubeletFlags), (apiServer, kubelet) => {
        const settings = JSON.stringify({ apiServer: { extraArgs: apiServer }, kubelet: { extraArgs: kubelet } });
        const { file, said } = followFixes(clusterWith(JSON.parse(settings)));
        const named = said.match(/this leaves out .*/g)?.join() ?? '';
        for (const [value] of settings.matchAll(/\bw[a-z]{5}x?\b|\d{4}/g)) {
          expect(JSON.stringify(file) + named).toContain(value);
        }
      }),
      { numRuns: 40 },
    );
  });

  it('gives the same result for several mistakes at once as for each alone', async () => {
    await fc.assert(
      fc.property(fc.shuffledSubarray([...CARRIED], { minLength: 2, maxLength: 5 }), (some) => {
        const { file } = followFixes(clusterWith(deepMerge({}, ...some.map(([written]) => parse(written)))));
        for (const [, expected] of some) expect(file.spec).toMatchObject(parse(expected));
      }),
      { numRuns: 25 },
    );
  });
});
