import { CATALOGUE, pathsOf } from '../../src/node/catalogue.ts';
import type { Component } from '../../src/node/component.ts';
import { LOCAL_DIFFERENCES } from '../../src/spec/local-differences.ts';
import { code, page, table } from './markdown.ts';

const CHANGE: Readonly<Record<Component['change'], string>> = {
  rolled: 'in turn',
  'in place': 'at once',
};

export function renderMachinesPage(): string {
  return page(
    'Machines',
    'What quorate installs on the machines of a cluster. `quorate plan` compares it with cluster.yaml, and `quorate reset` removes it. "In turn" means one machine at a time, rolled back on failure.',
    [
      table(
        ['component', 'runs on', 'what it does', 'updated'],
        CATALOGUE.map((component) => [component.id, component.runsOn.name, component.about, CHANGE[component.change]]),
      ),
      '## Files and systemd units',
      table(
        ['component', 'files'],
        CATALOGUE.map((component) => [
          component.id,
          [
            ...pathsOf(component),
            ...(component.owns ?? []).map((path) => `${path}/`),
            ...(component.chosen?.places ?? []),
          ]
            .map(code)
            .join(', '),
        ]),
      ),
      '[Certificates and keys](../guides/certificates-and-keys.md) are in `/etc/kubernetes/pki/`. Binaries: [artifacts](artifacts.md).',
      '## Local machines and hosts over SSH',
      'Both get the same files, units and steps. These are all the differences:',
      table(
        ['topic', 'local machine', 'host over SSH', 'reason'],
        Object.entries(LOCAL_DIFFERENCES).map(([topic, { local, ssh, reason }]) => [topic, local, ssh, reason]),
      ),
    ],
  );
}
