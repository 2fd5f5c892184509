import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';
import { cliDistribution } from '../../../../src/cli/bundle/own-files.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { useFileDirectory } from '../../../helpers/system/directory.ts';

const root = useFileDirectory();
const isLinux = process.platform === 'linux';

it('quorate is in bundles as npm installs it, with Node.js and the libraries that it holds', async () => {
  const LICENCES =
    '@scope/lib 1.2.3 (MIT)\n======================\n\ntext\n\n\nother 4.0.0 (ISC)\n=================\n\ntext\n';
  const files = {
    'build.7/quorate.js': '',
    'build.7/.built': '',
    'build.7/dashboard/app.js': '',
    'build.7/THIRD-PARTY-LICENSES.txt': LICENCES,
    quorate: '#!/bin/sh\n',
    'package.json': '{}',
    LICENSE: '',
    'README.md': '',
    'schema/cluster.schema.json': '{}',
    'docs/guides/downloads.md': '',
    'docs/images/page.png': '',
    'deploy/aws/examples/rke2/main.tf': '',
    'deploy/aws/examples/rke2/terraform.tfstate': '',
    'deploy/aws/examples/rke2/.terraform/main.tf': '',
    'src/cli/main.ts': '',
  };
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), content);
  }
  const own = await cliDistribution(silentContext(), { built: join(root, 'build.7'), root });
  expect(own.files.map(({ path }) => path).sort()).toEqual([
    'quorate/LICENSE',
    'quorate/README.md',
    'quorate/bin/node',
    'quorate/deploy/aws/examples/rke2/main.tf',
    'quorate/dist/package/THIRD-PARTY-LICENSES.txt',
    'quorate/dist/package/dashboard/app.js',
    'quorate/dist/package/quorate.js',
    'quorate/docs/guides/downloads.md',
    'quorate/docs/images/page.png',
    ...(isLinux ? ['quorate/lib/libatomic.so.1'] : []),
    'quorate/package.json',
    'quorate/quorate',
    'quorate/schema/cluster.schema.json',
  ]);
  expect(own.components.map(({ name }) => name)).toEqual(['quorate', 'node', ...(isLinux ? ['libatomic'] : [])]);
  expect(own.components[0]?.parts).toMatchObject([
    { name: '@scope/lib', version: '1.2.3', licence: 'MIT', purl: 'pkg:npm/%40scope/lib@1.2.3' },
    { name: 'other', version: '4.0.0', licence: 'ISC' },
  ]);
});
