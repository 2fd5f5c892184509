// biome-ignore-all lint/suspicious/noTemplateCurlyInString: users write these variables
// Valid YAML that does not mean what it seems to. test/addons/helm-values.test.ts compares the cases with Helm.
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { parseDocuments } from '../../../../src/charts/objects.ts';
import { clusterFileText } from '../../../../src/spec/export.ts';
import { parseSpec } from '../../../../src/spec/load.ts';
import { FREE_FORM } from '../../../../src/spec/mistakes/readers.ts';
import { DIFFERENT, inlineValues, SAME } from '../../../helpers/artifacts/helm-values.ts';
import { clusterText, clusterWith, followFixes, problemsOf } from '../../../helpers/spec/follow-fix.ts';
import { schemaFields } from '../../../helpers/spec/schema-fields.ts';

const said = (text: string) => inlineValues(text).warnings.map(({ message, fix }) => `${message} | ${fix}`);
const saidOf = (lines: string) => problemsOf(clusterText(lines)).map(({ message, fix }) => `${message} | ${fix}`);

describe("a chart's inline values", () => {
  it.each(DIFFERENT)('keep the meaning of %s in a restore, and are otherwise refused with fixes that work', (text) => {
    const { values, warnings } = inlineValues(`a: ${text}`);
    expect(values).toEqual(parse(`a: ${text}`));
    expect(warnings).toMatchObject([{ kind: 'warning', path: 'spec.addons[0].values.a' }]);
    const file = clusterText(`addons: [{ name: a, chart: ./a, values: { a: ${text} } }]`);
    expect(problemsOf(file)).toMatchObject([{ kind: 'invalid', path: 'spec.addons[0].values.a' }]);
    expect(inlineValues(`a: "${text}"`)).toEqual({ values: { a: text }, warnings: [] });
    const [, meant] = /^write (\S+) for Helm's/.exec(warnings[0]?.fix ?? '') ?? [];
    if (meant) expect(inlineValues(`a: ${meant}`)).toEqual({ values: parseDocuments(`a: ${text}`)[0], warnings: [] });
  });

  it.each(SAME)('get no warning for %s', (text) => expect(said(`a: ${text}`)).toEqual([]));

  it.each([
    [
      'a: no',
      `a is the text "no", but Helm would read no as false | write false for Helm's meaning, or "no" for the text`,
    ],
    ['a: [0644]', `write 420 for Helm's meaning, or 644 to keep the number, or "0644" for the text`],
    ['on: push', 'the key on stays as it is, but Helm would read it as true | put it in quotes: "on"'],
    ['~: a', 'has the key ~, which is empty'],
    ['a: { x: 2, <<: { x: 1 } }', 'a.x keeps this value, but Helm would take the one of the << below it'],
    ['image: { tag: 1.20 }', 'tag is the number 1.2, not 1.20 | put it in quotes: "1.20"'],
    ['id: 9007199254740993', 'id is read as a number, which changes its digits'],
    ['a: ${DB_PASSWORD}', 'a has ${DB_PASSWORD}, but quorate substitutes no variables'],
    ['a: "https://${HOST}/${PLACE}"', 'a has ${HOST}'],
    ['a: |\n  user=${USER}', 'a has ${USER}'],
    ['a: $DB_PASSWORD', 'a has a $VARIABLE'],
    ['a: {{ password }}', 'quorate expands no templates'],
    ['a: !vault x', 'a begins with !'],
    ['a: !!binary aGk=', 'a begins with !'],
    ['a: { ports: 80,443 }', 'ends at its first comma'],
    ['resources: { limits: { cpu: 500m, memory: 512m } }', 'reads as 0.512 bytes | write: memory: 512Mi'],
    ['persistence: { size: 0.5 }', 'write the amount with its unit'],
  ])('get one error for %s', (text, words) => {
    expect(said(text)).toEqual([expect.stringContaining(words)]);
    expect(inlineValues(text).warnings[0]?.code).toBe('SPEC_INVALID');
  });

  it.each([
    'java: { memory: 512m }',
    'limits: { memory: !!str 512m }',
    'limits: { memory: 1288490188800m }',
    'limits: { memory: 0 }',
  ])('accept the amount %s', (text) => expect(said(text)).toEqual([]));

  it.each(['a: !!str ${A}', 'a: !!str |\n  ${A}', 'a: $(POD_IP)', 'a: ${1}', 'a: $${A}', 'a: $2y$05$abc', '"on": a'])(
    'get no warning for %s',
    (text) => expect(said(text)).toEqual([]),
  );

  it('are checked through anchors, once, and only if they use them', () => {
    const entries = ['a', 'b'].map((name) => `  - { name: ${name}, chart: ./a, values: { <<: *shared } }`);
    const anchors = 'x-unused: { a: "${A}" }\nx-shared: &shared { enabled: off }\n';
    expect(problemsOf(anchors + clusterText(['addons:', ...entries].join('\n')))).toMatchObject([{ line: 2 }]);
  });

  it.each(['0123456', '12_3456', '!123456', '${A:-123456}', '123456789012345678901'])(
    'do not show the password %s, also beside an error',
    (password) => {
      const text = clusterText(`failover: 1\naddons:\n- name: a\n  chart: ./a\n  values:\n    password: ${password}`);
      expect(() => parseSpec(text)).toThrow(/2 problems(?!.*3456)/s);
    },
  );
});

describe('other free-form fields', () => {
  it('are all known', () => {
    const open = schemaFields().filter(({ schema: { additionalProperties: values } }) => {
      return typeof values === 'object' && typeof values.type !== 'string';
    });
    expect(open.map(({ name }) => name).sort()).toEqual(Object.keys(FREE_FORM).sort());
  });

  it.each([
    ['kubelet: { maxPods: 0110 }', 'Kubernetes would read 0110 as the number 72'],
    ['kubelet: { failSwapOn: no }', 'write: failSwapOn: false'],
    ['apiServer: { admission: { plugins: [{ name: ImagePolicyWebhook, configuration: { a: no } }] } }', 'as false'],
    ['apiServer: { extraArgs: { max-requests-inflight: 0400 } }', 'as the number 256'],
    ['apiServer: { extraArgs: { emulated-version: 1.30 } }', 'is the number 1.3, not 1.30'],
    ['traefik: { extraArgs: { accesslog: yes } }\ngateway: false', `write true, or "yes" for the text`],
    ['fencing: { options: { plug: 01 } }', 'is the number 1, not 01 | put it in quotes: "01"'],
    ['hostSysctls: [{ values: { net.core.somaxconn: 0400 } }]', 'put it in quotes: "0400"'],
    ['registries: { credentialsFile: $HOME/auth.json }', 'quorate substitutes no variables | write ~ for'],
    ['hostFiles: [{ path: /etc/a/b, content: "${TOKEN}" }]', 'generate a file for source'],
    ['powerOffCommand: [off, "${QUORATE_MACHINE}"]', 'through sh -c'],
  ])('get one message for %s', (lines, words) => {
    const about = saidOf(lines).filter((text) => !/gateway|ImagePolicyWebhook/.test(text));
    expect(about).toEqual([expect.stringContaining(words)]);
  });

  it.each([
    'scheduler: { extraArgs: { kube-api-qps: 50.0 } }',
    'fencing: { options: { lanplus: yes } }',
    'powerOffCommand: [sh, -c, "off ${QUORATE_MACHINE}"]',
    'hostFiles: [{ path: /etc/a/b, content: "echo ${A}" }]',
    'hostFiles: [{ path: /etc/a/b, content: !!str "${A}" }]',
  ])('get no warning for %s', (lines) => expect(saidOf(lines)).toEqual([]));
});

describe('an amount of bytes', () => {
  const logging = (size: string) => ({ logging: { options: { text: { infoBufferSize: size } } } });
  const cases: Readonly<Record<string, (amount: string) => ReturnType<typeof clusterWith>>> = {
    containerLogMaxSize: (amount) => clusterWith({ kubelet: { containerLogMaxSize: amount } }),
    systemReserved: (memory) => clusterWith({ kubelet: { systemReserved: { memory, cpu: '500m' } } }),
    "a machine's disk": (amount) => clusterWith({}, { kubelet: { kubeReserved: { 'ephemeral-storage': amount } } }),
    evictionHard: (amount) => clusterWith({ kubelet: { evictionHard: { 'memory.available': amount } } }),
    reclaim: (amount) => clusterWith({ kubelet: { evictionMinimumReclaim: { 'imagefs.available': amount } } }),
    reservedMemory: (memory) => clusterWith({ kubelet: { reservedMemory: [{ numaNode: 0, limits: { memory } }] } }),
    "kube-proxy's log": (amount) => clusterWith({ kubeProxy: logging(amount) }),
    'a flag': (amount) => clusterWith({ scheduler: { extraArgs: { 'log-text-info-buffer-size': amount } } }),
    memoryLimit: (memoryLimit) => clusterWith({ scheduler: { memoryLimit } }),
  };

  it.each(Object.entries(cases))('in %s is refused with the unit m, and the fix has Mi', (_name, fileWith) => {
    for (const amount of ['512', '1500'])
      expect(followFixes(fileWith(`${amount}m`)).file).toEqual(fileWith(`${amount}Mi`));
  });

  it.each([
    ['8Gi', 8 * 2 ** 30],
    ['8 GiB', 8 * 2 ** 30],
    ['8G', 8e9],
  ])('of %s in a flag without units becomes %i', (amount, bytes) => {
    const fileWith = (quota: unknown) => clusterWith({ etcd: { extraArgs: { 'quota-backend-bytes': quota } } });
    expect(followFixes(fileWith(amount)).file).toEqual(fileWith(bytes));
  });
});

it("a variable that is meant stays valid in quorate's copy of the file", () => {
  const { spec } = parseSpec(clusterText('apiServer: { extraArgs: { audit-log-mode: !!str "${A}" } }'));
  expect(parseSpec(clusterFileText(spec)).spec).toEqual(spec);
});
