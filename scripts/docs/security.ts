import { parseMachineFacts } from '../../src/cluster/machines/machine-facts.ts';
import { addonObjects } from '../../src/node/addons/index.ts';
import { CATALOGUE } from '../../src/node/catalogue.ts';
import { filesOf } from '../../src/node/component.ts';
import { BENCHMARK, type Control } from '../../src/security/control.ts';
import { CONTROLS, SECTIONS, sectionOf } from '../../src/security/controls/index.ts';
import type { SecurityFacts } from '../../src/security/machine.ts';
import { demoSpec } from '../../src/spec/init.ts';
import type { ClusterSpec, MachineSpec } from '../../src/spec/types.ts';
import { code, page, table } from './markdown.ts';
import { renderedMachine } from './rendered-machine.ts';

/** The processes and configuration of one machine in the demo cluster. */
function seenMachine(spec: ClusterSpec, machine: MachineSpec): SecurityFacts {
  const facts = parseMachineFacts('', machine.address, { fromMs: 0, toMs: 0 });
  const components = CATALOGUE.filter(({ id }) => id === 'static-pods' || id === 'kubelet');
  const files = components.flatMap((component) =>
    filesOf(component, { spec, whole: spec, machine, facts }).map(({ path, mode, content }) => ({
      path,
      mode,
      content: String(content),
    })),
  );
  // Owners, and most files, are not rendered.
  return { ...renderedMachine(machine.name, files, addonObjects(spec, { caCertificate: '' })), files: [] };
}

/** What the control finds in a new cluster; for files and objects, what it expects. */
function quorateValue(control: Control, spec: ClusterSpec, machine: SecurityFacts): string {
  const finding = 'on' in control ? control.check(machine, spec) : undefined;
  if (finding === undefined || finding.state === 'unknown') return control.expects;
  if (finding.state === 'ok' || control.owner === 'you') return finding.found;
  return `${finding.found} (the benchmark expects ${control.expects})`;
}

/** Marks flags as code. */
function withCode(text: string): string {
  return text.replace(/--[a-z][\w-]*(=[^\s)]*[^\s),])?/g, (flag) => code(flag));
}

export function renderSecurityPage(): string {
  const spec = demoSpec();
  const [first] = spec.machines;
  if (first === undefined) throw new Error('the demo cluster has no machine');
  const machine = seenMachine(spec, first);
  const sections = [...SECTIONS].flatMap(([section, title]) => [
    `## ${section} ${title}`,
    table(
      ['control', 'what it asks for', 'quorate'],
      CONTROLS.filter((control) => sectionOf(control) === section).map((control) => [
        control.owner === 'you' ? `${control.cis} (yours)` : control.cis,
        control.title,
        withCode(quorateValue(control, spec, machine)),
      ]),
    ),
  ]);
  return page(
    'Security controls',
    `Every control of the ${BENCHMARK}, in our own words, with the value in a new cluster. \`quorate security check\` shows the values in a running cluster. You decide the controls marked **yours**, which depend on your workloads and people; for these, the table shows the benchmark requirement or the value in a new cluster. [How to show a cluster to an auditor](../guides/hardening.md#audit-a-cluster)`,
    sections,
  );
}
