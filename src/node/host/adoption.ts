// What marks a host of an adopted cluster, and says which tools quorate has put there.
import { identityOf } from '../../spec/owners.ts';
import type { Component, NodeInput } from '../component.ts';
import { adoptedMarkText } from '../facts/layout.ts';
import { textFile } from '../file.ts';
import { ADOPTED_PATH, SCRIPTS_DIR } from '../paths.ts';

/** Written after the tools. They are too large to be hashed in each observation. */
export const TOOLS_STAMP_PATH = `${SCRIPTS_DIR}/tools-version`;
/** The Debian packages that quorate has installed on an adopted host, one on each line. */
export const ADDED_PACKAGES_PATH = '/var/lib/quorate/added-packages';

export const adoption: Component = {
  id: 'adoption',
  part: 'tools',
  what: 'the mark of the adopted cluster',
  about: 'Names the adopted cluster that the machine belongs to, and the version of etcdctl and etcdutl.',
  runsOn: { name: 'every machine of an adopted cluster', has: (spec) => identityOf(spec) !== undefined },
  files: [textFile(ADOPTED_PATH, markText)],
  owns: [TOOLS_STAMP_PATH],
  change: 'in place',
};

function markText({ spec }: NodeInput): string | undefined {
  const identity = identityOf(spec);
  return identity && adoptedMarkText({ name: spec.name, ...identity });
}
