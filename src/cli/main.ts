import { setMaxListeners } from 'node:events';
import { PROBES_ARGUMENT } from '../drills/probes/argument.ts';
import { processIo } from './io.ts';
import { run } from './run.ts';

// All running commands and streams listen to one abort signal. Node warns of a leak from the eleventh on.
setMaxListeners(0);

const argv = process.argv.slice(2);
if (argv[0] === PROBES_ARGUMENT) void import('./probe-main.ts');
else {
  // Open connections would keep the process alive. The empty write returns when all output has been written.
  void run(argv, processIo()).then((exitCode) => process.stdout.write('', () => process.exit(exitCode)));
}
