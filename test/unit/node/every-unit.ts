// Every service that quorate writes or configures, with its drop-ins.

import { CATALOGUE } from '../../../src/node/catalogue.ts';
import { podSysctls } from '../../../src/node/network/pod-sysctls.ts';
import { UNITS_DIR } from '../../../src/node/paths.ts';
import { renderClusterYaml } from '../../../src/spec/init.ts';
import { parseSpec } from '../../../src/spec/load.ts';
import type { ClusterSpec } from '../../../src/spec/types.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { clusterYaml } from '../../support/clusters.ts';
import { filesOn } from './helpers.ts';

const fromInit = (cni: 'flannel' | 'cilium') => parseSpec(renderClusterYaml({ cni })).spec;
const reference = fromInit('flannel');

export const SPECS: readonly ClusterSpec[] = [
  { ...reference, monitoring: { enabled: true }, hostSysctls: [{ values: { 'net.core.somaxconn': 8192 } }] },
  fromInit('cilium'),
  parseSpec(clusterYaml('e2e-cilium')).spec,
  makeSpec({ etcdMachines: 3, loadBalancers: 2, overrides: { loadBalancer: { type: 'nginx' } } }),
  makeSpec({ overrides: { loadBalancer: { type: 'external', preferLocal: true } } }),
];

const serviceOf = (path: string): string | undefined =>
  new RegExp(`^${UNITS_DIR}/([^/]+\\.service)(\\.d/|$)`).exec(path)?.[1];

/** quorate only removes the files of podSysctls. */
const WRITTEN = CATALOGUE.filter((component) => component !== podSysctls);

/** nftables.service and ssh.service are the host's: quorate neither starts nor stops them. */
export const SERVICES: readonly string[] = [
  ...new Set(WRITTEN.flatMap(({ files }) => files.flatMap(({ path }) => serviceOf(path) ?? []))),
].filter((name) => !['nftables.service', 'ssh.service'].includes(name));

/** The text of the service on each kind of machine that has it. */
export function textsOf(service: string): readonly string[] {
  const components = CATALOGUE.filter(({ files }) => files.some(({ path }) => serviceOf(path) === service));
  // Only adopted clusters run it, and its units do not depend on that.
  const everywhere = components.map((one) =>
    one.id === 'machine-files' ? { ...one, runsOn: { name: '', has: () => true } } : one,
  );
  const texts = SPECS.flatMap((spec) =>
    spec.machines.map((machine) =>
      filesOn(spec, machine, ...everywhere)
        .filter(({ path }) => serviceOf(path) === service)
        .map(({ content }) => content)
        .join('\n'),
    ),
  );
  return [...new Set(texts)].filter(Boolean);
}

export function valuesOf(text: string, key: string): readonly string[] {
  return [...text.matchAll(new RegExp(`^(?:${key})=(.*)`, 'gm'))].map(([, value = '']) => value);
}
