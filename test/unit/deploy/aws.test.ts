// The module in deploy/aws, as far as it can be checked without OpenTofu. test/aws validates, plans and applies it.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { withTestedRelease } from '../../../src/artifacts/releases/upstream-ranges.ts';
import { firewallRules } from '../../../src/node/network/network.ts';
import { ETCD_DATA_DIR } from '../../../src/node/paths.ts';
import { DEFAULTS } from '../../../src/spec/defaults.ts';
import { renderClusterYaml } from '../../../src/spec/init.ts';
import { parseSpec } from '../../../src/spec/load.ts';
import {
  API_SERVER_PORT,
  HAPROXY_METRICS_PORT,
  KUBE_PROXY_METRICS_PORT,
  SECOND_VXLAN_PORT,
  TRANSFER_PORT,
  VXLAN_PORT,
} from '../../../src/spec/network/ports.ts';
import { ciliumNetworking, makeSpec } from '../../helpers/spec/spec.ts';
import { ROOT } from '../repo/sources.ts';
import { CONTROLLER_CALLS } from './controller-calls.ts';
import { dependenciesOf, resourcesOf } from './dependencies.ts';
import { readModule } from './hcl.ts';
import { entriesOf, referencePage } from './reference.ts';

const MODULE = join(ROOT, 'deploy/aws');
const files = await readModule(MODULE);
const EXAMPLES = await Promise.all(
  readdirSync(join(MODULE, 'examples')).map((name) => readModule(join(MODULE, 'examples', name))),
);
const text = files.map((file) => file.text).join('\n');
const locals = Object.assign({}, ...files.flatMap(({ document }) => document.locals ?? [])) as Record<string, unknown>;

interface Connection {
  readonly from: string;
  readonly to: string;
  readonly protocol: string;
  readonly ports: readonly [first: number, last: number];
}
/** Between machines of a cluster of quorate, with all options. */
const CONNECTIONS = Object.entries(locals.all_connections as Record<string, Connection>)
  .filter(([name]) => !name.includes('rke2'))
  .map(([, connection]) => connection)
  .filter(({ from, to }) => [from, to].every((group) => ['machine', 'control-plane'].includes(group)));

describe('the AWS module', () => {
  it('uses every variable and local value, and no others', () => {
    const declared = new Set([...entriesOf(files, 'variable').map(([name]) => `var.${name}`)]);
    for (const name of Object.keys(locals)) declared.add(`local.${name}`);
    const used = new Set(text.match(/\b(var|local)\.\w+/g));
    expect([...used].filter((name) => !declared.has(name))).toEqual([]);
    expect([...declared].filter((name) => !used.has(name))).toEqual([]);
  });

  it('explains every input and output', async () => {
    const described = [...entriesOf(files, 'variable'), ...entriesOf(files, 'output')];
    expect(described.filter(([, { description }]) => !description).map(([name]) => name)).toEqual([]);
    await expect(referencePage(files)).toMatchFileSnapshot(join(MODULE, 'REFERENCE.md'));
  });

  it.each(EXAMPLES)('has an example that sets existing inputs: %#', (...example) => {
    const inputs = new Map(entriesOf(files, 'variable'));
    const [, body = ''] = /^module "cluster" \{\n(.*?)^\}/ms.exec(example.map((file) => file.text).join('\n')) ?? [];
    const set = [...body.matchAll(/^ {2}(\w+) += /gm)].map(([, name = '']) => name).filter((name) => name !== 'source');
    expect(set.filter((name) => !inputs.has(name))).toEqual([]);
    const required = [...inputs].filter(([, input]) => !('default' in input)).map(([name]) => name);
    expect(set).toEqual(expect.arrayContaining(required));
  });

  it('opens the ports that the machines’ own firewall opens', () => {
    const rules = firewallRules(
      makeSpec({
        driver: 'ssh',
        overrides: {
          networking: ciliumNetworking({}),
          loadBalancer: { type: 'external' },
          monitoring: { enabled: true },
        },
      }),
    );
    const closed = /^ +tcp dport \{ (.*) \} counter drop$/m.exec(rules)?.[1]?.split(', ').map(Number) ?? [];
    // Neither is used here: kube-proxy's metrics are on loopback, and there is no HAProxy.
    const unused = [KUBE_PROXY_METRICS_PORT, HAPROXY_METRICS_PORT];
    const expected = [
      ...closed.filter((port) => !unused.includes(port)),
      API_SERVER_PORT,
      VXLAN_PORT,
      SECOND_VXLAN_PORT,
      TRANSFER_PORT,
    ];
    const ofComponents = CONNECTIONS.filter(({ protocol, ports: [first] }) => protocol !== 'icmp' && first !== 30000);
    const opened = ofComponents.flatMap(({ ports: [first, last] }) =>
      Array.from({ length: last - first + 1 }, (_, index) => first + index),
    );
    expect(opened.sort()).toEqual(expected.sort());
  });

  it.each([
    ["Cilium's health checks, which ping", 'icmp', [8, 0]],
    ['node ports', 'tcp', [30000, 32767]],
    ['node ports', 'udp', [30000, 32767]],
  ])('lets machines reach each other for %s: %s', (_what, protocol, ports) => {
    expect(CONNECTIONS).toContainEqual(expect.objectContaining({ from: 'machine', to: 'machine', protocol, ports }));
  });

  it('allows every call of the cloud controller manager', () => {
    const allowed = [...text.matchAll(/"((?:ec2|elasticloadbalancing):[\w*]+)"/g)].map(([, action = '']) => action);
    const patterns = allowed.map((action) => new RegExp(`^${action.replace('*', '.*')}$`));
    expect(CONTROLLER_CALLS.filter((call) => !patterns.some((pattern) => pattern.test(call)))).toEqual([]);
  });

  it('has a production example that passes on every variable of the guide', async () => {
    const guide = readFileSync(join(ROOT, 'docs/guides/aws.md'), 'utf8');
    const named = entriesOf(files, 'variable').filter(([name]) => new RegExp(`(\`|-var )${name}( ?=|\`)`).test(guide));
    const example = (await readModule(join(MODULE, 'examples/production'))).map((file) => file.text).join('\n');
    expect(named.map(([name]) => name)).toContain('rke2');
    for (const [name] of named) expect(example).toMatch(new RegExp(`^  ${name} += var.${name}$`, 'm'));
  });

  it('deletes nothing before the protected control planes', () => {
    const later = dependenciesOf(files, 'aws_instance.control_plane');
    // With skip_destroy, Terraform only forgets an attachment.
    expect([...resourcesOf(files).keys()].filter((name) => !later.has(name))).toEqual(['aws_volume_attachment.etcd']);
  });

  it('lets only control planes reach etcd', () => {
    const toEtcd = CONNECTIONS.filter(({ ports: [first] }) => first === 2379);
    expect(toEtcd).toEqual([expect.objectContaining({ from: 'control-plane', to: 'control-plane' })]);
  });

  it('has the defaults of quorate', () => {
    const inputs = new Map(entriesOf(files, 'variable').map(([name, input]) => [name, input.default]));
    const first = withTestedRelease((kubernetesVersion) => renderClusterYaml({ driver: 'ssh', kubernetesVersion }));
    expect(inputs.get('kubernetes_version')).toBe(parseSpec(first).spec.kubernetesVersion);
    expect(inputs.get('pod_cidr')).toBe(DEFAULTS.podSubnet);
    expect(inputs.get('service_cidr')).toBe(DEFAULTS.serviceSubnet);
    expect(text).toContain(`directory = "${ETCD_DATA_DIR}"\n`);
  });
});
