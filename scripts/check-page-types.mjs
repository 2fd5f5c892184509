// Types of the dashboard's page and of its tests: node scripts/check-page-types.mjs. They are checked with a
// browser's declarations, which contradict Node's here and there. So what this run finds in other files, which the
// page takes types from, is left to the run without them (`tsc --noEmit`).
import { spawnSync } from 'node:child_process';

const OWN = /^(src\/dashboard\/ui|test\/dashboard\/browser|test\/assess\/html\.test\.ts)[/(]/;

const ARGS = ['--noEmit', '--checkers', '1', '-p', 'tsconfig.ui.json'];

const { stdout, status, error } = spawnSync('node_modules/.bin/tsc', ARGS, { encoding: 'utf8' });
// A finding begins in the first column; the lines that explain it are indented.
const findings = stdout.split(/\n(?=\S)/).filter((text) => OWN.test(text) || !/^\S+\(\d+,\d+\): /.test(text));
const text = findings.join('\n').trim();
if (text !== '') console.log(text);
if (error) console.error(error.message);
process.exit(text !== '' || status === null ? 1 : 0);
