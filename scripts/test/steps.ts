// The tests that consist of steps. The names are here, so that a step's test is known before any test is loaded.

/** Each test begins with it. */
export const BUILD = 'build';

/** In order. test/life/run-steps.ts compares them with the steps of each test. */
export const STEPS = {
  'life/life': ['reboot', 'power-cut', 'replace', 'restore', 'shutdown', 'blackout', 'upgrade'],
  'life/extras': [
    'retry-rules',
    'host-settings',
    'sysctl-reload',
    'drop-in',
    'nvidia',
    'drills',
    'outside-peers',
    'dead-peer',
    'power-cut-unwatched',
    'cut-off-writer',
    'https',
    'oidc',
  ],
  'life/years': [
    ...['takeover', 'add-workers', 'minor-rollback', 'first-stage', 'between-stages', 'worker-back', 'last-stage'],
    ...['remove-worker', 'reboot-repair', 'bgp', 'endpoint', 'monitoring', 'certificates', 'quorum', 'machines'],
  ],
  'life/operations/changes': [
    'drain',
    'setting',
    'worker',
    'replace-holder',
    'reboot-leader',
    'repair',
    'forbidden-edit',
  ],
  'life/operations/outages': ['zone', 'two-zones', 'restore-secret', 'fence-disk', 'shutdown-late', 'move-site'],
  'life/operations/faults': [
    ...['peers', 'node-repair', 'api-repair'],
    ...['cp1-disk-slow', 'cp1-disk-hangs', 'cp1-disk-fails', 'cp1-lossy', 'cp1-flapping'],
    ...['w1-disk-hangs', 'w1-disk-fails', 'w1-lossy', 'w1-no-vxlan'],
    ...['fence-lie', 'fence-pdu', 'fence-all-disks'],
    ...['poweroff', 'swapped', 'move-host', 'restore-elsewhere'],
  ],
} satisfies Record<string, readonly string[]>;

/** By test, the steps that FROM and the ONLY of `make test-life` choose. Undefined if neither is set. */
export function chooseSteps(env: NodeJS.ProcessEnv): ReadonlyMap<string, readonly string[]> | undefined {
  const from = env.FROM ?? '';
  const only = (env.QUORATE_TEST_STEPS ?? '').split(/[\s,]+/).filter(Boolean);
  if (from === '' && only.length === 0) return undefined;
  const known = [BUILD, ...Object.values(STEPS).flat()];
  const named = [from, ...only].filter(Boolean);
  const unknown = named.find((name) => !known.includes(name));
  if (unknown !== undefined) throw new Error(`there is no step ${unknown}. The steps: ${known.join(' ')}`);

  const restOfTest = Object.values(STEPS).find((names) => names.includes(from)) ?? [BUILD, ...STEPS['life/life']];
  const wanted = only.length === 0 ? restOfTest : only;
  const chosen = known.slice(known.indexOf(from || BUILD)).filter((name) => wanted.includes(name));
  if (chosen.join() === BUILD) return new Map([['life/life', chosen]]);
  const tests = Object.entries(STEPS).filter(([, names]) => names.some((name) => chosen.includes(name)));
  return new Map(tests.map(([test, names]) => [test, [BUILD, ...names].filter((name) => chosen.includes(name))]));
}

export const stepsOf = (test: string): readonly string[] => (STEPS as Record<string, readonly string[]>)[test] ?? [];

/** The name of a step in the record and in the manual's tables. */
export const stepKey = (test: string, step: string): string => `${test}:${step}`;

/** `life/life` of `life/life:reboot`. */
export const testOf = (key: string): string => key.replace(/:.*/, '');

/** The test and its steps. */
export const keysOf = (test: string): readonly string[] => [test, ...stepsOf(test).map((step) => stepKey(test, step))];
