// Files share what they load. Once renew-script.slow.test.ts has run, Node 20 cannot start TLS servers unless node:tls
// was loaded before it.
import 'node:tls';
import * as fc from 'fast-check';

// Properties are tried on the same cases in every run.
fc.configureGlobal({ seed: 15 });
