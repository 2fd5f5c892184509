// The environment variables that change what a test does.

/** With these, a result says nothing about this checkout or about the file's own cases, so it is not recorded. */
export const UNUSUAL_VARIABLES: readonly string[] = [
  'CASES',
  'FOCUS',
  'QUORATE_TEST_BUILDER',
  'QUORATE_TEST_CUTS',
  'QUORATE_TEST_DATABASE_MIB',
  'QUORATE_TEST_LAB',
  'QUORATE_TEST_LAUNCHER',
  'QUORATE_TEST_PEER',
  'QUORATE_TEST_REPEATS',
  'QUORATE_TEST_SMALL',
  'SEED',
  'STEPS',
];

/** With these, only the chosen steps get a result. */
export const STEP_VARIABLES: readonly string[] = ['FROM', 'QUORATE_TEST_STEPS'];
