// The documents are as Terraform 1.11 writes them.
import { describe, expect, it } from 'vitest';
import { parseTerraform } from '../../../src/cloud/terraform.ts';

const machine = (number: number, id = `i-${number}`) => ({
  name: `cp${number}`,
  role: 'control-plane',
  zone: 'a',
  address: `10.0.0.${10 + number}`,
  ssh: { host: `203.0.113.${10 + number}`, user: 'admin' },
  provider_id: `aws:///a/${id}`,
});
const value = (...machines: readonly object[]) => ({ endpoint: 'api.example.com:6443', machines });
const outputs = (own: object) => ({ quorate: { sensitive: false, type: ['object', {}], value: own } });
const plan = (before: object | null, after: object | null, after_unknown: unknown = false) =>
  JSON.stringify({
    format_version: '1.2',
    resource_changes: [],
    output_changes: { quorate: { actions: ['update'], before, after, after_unknown } },
  });

function refusal(text: string): { code?: string; message?: string; hint?: string } {
  try {
    parseTerraform(text);
    return {};
  } catch (error) {
    return error as { code: string; message: string; hint: string };
  }
}

describe('machines', () => {
  it('are read from a state file', () => {
    const all = outputs(value(machine(1)));
    const state = { version: 4, lineage: 'a', outputs: all, resources: [] };
    expect(parseTerraform(JSON.stringify(state))).toEqual(parseTerraform(JSON.stringify(all)));
  });

  it('are read from all outputs, from one, and from a state', () => {
    const own = value(machine(1));
    const expected = {
      kind: 'outputs',
      endpoint: 'api.example.com:6443',
      machines: [
        {
          name: 'cp1',
          role: 'control-plane',
          zone: 'a',
          address: '10.0.0.11',
          ssh: { host: '203.0.113.11', user: 'admin' },
          providerID: 'aws:///a/i-1',
        },
      ],
    };
    for (const document of [outputs(own), own, { format_version: '1.0', values: { outputs: outputs(own) } }])
      expect(parseTerraform(JSON.stringify(document))).toEqual(expected);
  });

  it('need neither a cloud nor a host of their own for SSH', () => {
    const own = value({ name: 'w1', role: 'worker', address: '10.0.0.21', zone: null });
    const machines = [{ name: 'w1', role: 'worker', address: '10.0.0.21', ssh: { host: '10.0.0.21' } }];
    expect(parseTerraform(JSON.stringify(own))).toMatchObject({ machines });
  });

  it.each([
    ['', 'the input is empty'],
    ['Outputs:', 'the input is not JSON'],
    ['[]', 'the input is not a JSON object'],
    ['{}', 'there is no output "quorate": there are no outputs'],
    [JSON.stringify({ vpc: { value: 1 } }), 'there is no output "quorate": there are vpc'],
    [JSON.stringify(outputs(value({ name: 'cp1' }))), 'quorate.machines.0.role'],
  ])('are missing in %j', (text, message) => {
    expect(refusal(text)).toMatchObject({ code: 'TERRAFORM_UNREADABLE', message: expect.stringContaining(message) });
  });
});

describe('a plan', () => {
  const three = value(machine(1), machine(2), machine(3));
  const { address: _address, provider_id: _id, ...unknown } = machine(2);

  it.each([
    ['makes the first machines', null, value(unknown), { destroys: [], replaces: [] }],
    ['adds one', value(machine(1)), value(machine(1), unknown), { destroys: [], replaces: [] }],
    ['destroys two', three, value(machine(1)), { destroys: ['cp2', 'cp3'], replaces: [] }],
    ['replaces one', three, value(machine(1), unknown, machine(3)), { destroys: [], replaces: ['cp2'] }],
    ['destroys all', three, null, { destroys: ['cp1', 'cp2', 'cp3'], replaces: [] }],
  ])('is understood when it %s', (_what, before, after, expected) => {
    expect(parseTerraform(plan(before, after))).toMatchObject({ kind: 'plan', isOutputUnknown: false, ...expected });
  });

  it.each([
    ['the output', null, true],
    ['the list of machines', { endpoint: 'a' }, { machines: true }],
    ['a machine', { machines: [machine(1), null, machine(3)] }, { machines: [{}, true, {}] }],
    ['a name', value(machine(1), { role: 'control-plane' }, machine(3)), { machines: [{}, { name: true }, {}] }],
  ])('does not count machines as destroyed when %s is unknown', (_what, after, unknown) => {
    expect(parseTerraform(plan(three, after, unknown))).toMatchObject({ destroys: [], isOutputUnknown: true });
  });
});
