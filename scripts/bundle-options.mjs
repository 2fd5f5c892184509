// What all bundles for Node.js have in common.

/** @type {import('esbuild').BuildOptions} */
export const FOR_NODE = {
  bundle: true,
  format: 'esm',
  platform: 'node',
  target: 'node20',
  sourcemap: true,
  logLevel: 'warning',
  // tuf-js imports npm's HTTP client, and quorate gives it another.
  alias: { 'make-fetch-happen': 'node:http' },
  // Scripts for machines and styles of reports, imported as text.
  loader: { '.sh': 'text', '.awk': 'text', '.pl': 'text', '.lua': 'text', '.css': 'text' },
  // Some dependencies are CommonJS and call require, which ES modules lack.
  banner: {
    js: "import { createRequire as __createRequire } from 'node:module'; const require = __createRequire(import.meta.url);",
  },
};
