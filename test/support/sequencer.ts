import { BaseSequencer, type TestSpecification } from 'vitest/node';

/** The files of a project run in the order of their paths: end-to-end scenarios build on each other. */
export class ByPath extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    // A file of another project in between would end a shared worker, and the next one would load src/ again.
    const key = ({ project, moduleId }: TestSpecification): string => `${project.name} ${moduleId}`;
    return [...files].sort((a, b) => (key(a) < key(b) ? -1 : 1));
  }
}
