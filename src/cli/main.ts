import { setMaxListeners } from 'node:events';
import { PROBES_ARGUMENT } from '../drills/probes/argument.ts';
import { processIo } from './io.ts';
import { run } from './run.ts';

// All running commands and streams listen to one abort signal. Node warns of a leak from the eleventh on.
setMaxListeners(0);

const argv = process.argv.slice(2);
if (argv[0] === PROBES_ARGUMENT) void import('./probe-main.ts');
else {
  // Open connections would keep the process alive. An empty write returns when all earlier output has been written.
  const flush = (stream: NodeJS.WriteStream) => new Promise((done) => stream.write('', done));
  void run(argv, processIo()).then(async (exitCode) => {
    process.exitCode = exitCode;
    await Promise.all([process.stdout, process.stderr].map(flush));
    process.exit(exitCode);
  });
}
