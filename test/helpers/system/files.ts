// The files that a machine gets from components of the catalogue.
import { type Component, filesOf, type NodeInput } from '../../../src/node/component.ts';
import type { MachineFacts } from '../../../src/node/facts/facts.ts';
import type { RenderedFile } from '../../../src/node/file.ts';
import type { ClusterSpec, MachineSpec } from '../../../src/spec/types.ts';

export function nodeInput(spec: ClusterSpec, machine: MachineSpec, facts: MachineFacts): NodeInput {
  return { spec, whole: spec, machine, facts };
}

export function filesFrom(components: readonly Component[], input: NodeInput): readonly RenderedFile[] {
  return components.flatMap((component) => filesOf(component, input));
}
