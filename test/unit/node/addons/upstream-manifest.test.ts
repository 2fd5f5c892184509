import { expect, it } from 'vitest';
import { parseManifest, withoutDefinitions } from '../../../../src/node/addons/upstream.ts';

const MANIFEST = `kind: CustomResourceDefinition
--- # a comment
kind: ConfigMap
data:
  example: |
    ---
    kind: CustomResourceDefinition
---
kind: CustomResourceDefinition
---
kind: Service
`;

it('leaves out the definitions of a manifest, and nothing else', () => {
  expect(parseManifest(withoutDefinitions(MANIFEST))).toEqual([
    { kind: 'ConfigMap', data: { example: '---\nkind: CustomResourceDefinition\n' } },
    { kind: 'Service' },
  ]);
});
