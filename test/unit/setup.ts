import * as fc from 'fast-check';

// Properties are tried on the same cases in every run.
fc.configureGlobal({ seed: 15 });
