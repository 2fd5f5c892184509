// What all bundles for Node.js have in common.

/** @type {import('esbuild').BuildOptions} */
export const FOR_NODE = {
  bundle: true,
  format: 'esm',
  platform: 'node',
  target: 'node26',
  sourcemap: true,
  logLevel: 'warning',
  // Scripts for machines and styles of reports, imported as text.
  loader: { '.sh': 'text', '.awk': 'text', '.jq': 'text', '.pl': 'text', '.lua': 'text', '.css': 'text' },
  // Some dependencies are CommonJS and call require, which ES modules lack.
  banner: {
    js: "import { createRequire as __createRequire } from 'node:module'; const require = __createRequire(import.meta.url);",
  },
};
