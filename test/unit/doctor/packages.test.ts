// Which Debian packages this host needs, as users are told, and as `make setup` installs them.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { binaryRecipes } from '../../../src/artifacts/recipes/recipes.ts';
import { renderDoctor } from '../../../src/cli/commands/doctor.ts';
import { published } from '../../../src/core/check.ts';
import { PLAIN_THEME } from '../../../src/core/terminal/theme.ts';
import { missingToolsFinding, ok } from '../../../src/doctor/host/types.ts';
import { HOST_TOOLS } from '../../../src/machines/local/index.ts';
import { DEFAULT_KUBERNETES_VERSION } from '../../../src/spec/versions/releases.ts';

describe('quorate doctor', () => {
  it('installs all missing packages with one command, each named once', () => {
    const checks = [
      missingToolsFinding('failed', 'no mmdebstrap, no ip', ['mmdebstrap', 'iproute2']),
      ok('fine'),
      missingToolsFinding('warning', 'no age', ['age', 'mmdebstrap']),
    ].map((finding, index) => ({ id: `${index}`, title: `check ${index}`, ...finding, ...published(finding.state) }));
    const text = renderDoctor({ cluster: 'demo', verdict: 'failed', checks }, PLAIN_THEME);
    expect(text.match(/apt-get install.*/g)).toEqual(['apt-get install -y mmdebstrap iproute2 age']);
  });
});

describe('scripts/setup-host.sh', () => {
  const script = readFileSync(join(import.meta.dirname, '../../../scripts/setup-host.sh'), 'utf8');
  const listed = (name: string) => {
    const [, table = ''] = new RegExp(`^${name}='\\n(.*?)^'`, 'ms').exec(script) ?? [];
    return table.split('\n').flatMap((line) => line.split(/\s+/)[1] ?? []);
  };

  it('installs what local machines, backups and builds from source need', () => {
    const builds = binaryRecipes(DEFAULT_KUBERNETES_VERSION).flatMap(({ project }) => project.tools);
    const needed = [
      ...HOST_TOOLS.map((tool) => tool.package).filter((name) => name !== 'systemd'),
      'age',
      ...builds.flatMap(({ debianPackage }) => debianPackage.split(' ')),
    ];
    expect(needed).toContain('gcc');
    expect(needed.filter((name) => !listed('cluster').includes(name))).toEqual([]);
  });

  it('installs a browser only for tests', () => {
    expect(listed('cluster')).not.toContain('chromium');
    expect(listed('tests')).toContain('chromium');
  });
});
