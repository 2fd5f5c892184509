// The real Helm against a simulated API and registry.

import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { withHelm } from '../../src/charts/helm.ts';
import { listRevisions } from '../../src/cluster/addons/charts/releases.ts';
import { apiOf } from '../../src/cluster/kube/client.ts';
import { silentContext } from '../../src/core/context.ts';
import { runCommand } from '../../src/core/processes/command.ts';
import type { AddonEntry } from '../../src/spec/settings/charts.ts';
import { Collection } from '../../src/support/collection.ts';
import { learnFromApi } from '../../src/support/from-api.ts';
import { api, CLAIM, ctx, directory, inShop, map, up, useSimulatedApi } from '../helpers/api/simulated-addons.ts';
import { DEADLINE_MS } from '../helpers/eventually.ts';
import { helmPath } from '../support/applications/charts.ts';
import { until } from '../support/wait.ts';

const PASSWORD = 'plain-words';
const HELM = await helmPath();

useSimulatedApi();
beforeEach(() => void vi.stubEnv('QUORATE_HELM', HELM));

describe('a chart', () => {
  const entry = (maps: string[], more: object = {}): AddonEntry => {
    mkdirSync(join(directory, 'chart/templates'), { recursive: true });
    writeFileSync(join(directory, 'chart/Chart.yaml'), 'apiVersion: v2\nname: shop\nversion: 1.0.0\n');
    const template = `{{ range .Values.maps }}\n${map('{{ . }}', '{{ $.Values.password }}')}{{ end }}\n{{ if .Values.data }}\n${CLAIM}{{ end }}`;
    writeFileSync(join(directory, 'chart/templates/all.yaml'), template);
    return { name: 'shop', chart: 'chart', values: { maps, password: PASSWORD, data: true, ...more } };
  };
  const history = async () =>
    (
      await listRevisions(
        apiOf(ctx, () => api.kube),
        ['shop'],
      )
    )
      .map(({ status }) => status)
      .reverse();

  it('is installed, upgraded, rolled back and removed, and its volume stays', async () => {
    const plans = [await up(entry(['a'])), await up(entry(['a'])), await up(entry(['b'], { data: false }))];
    expect(plans).toEqual([expect.stringContaining('+ ConfigMap a'), '', expect.stringContaining('- ConfigMap a')]);
    expect(inShop()).toEqual(['b', 'data']);
    await expect(up(entry(['c', 'bad']))).rejects.toThrow(/rolled back to revision 2.*\[redacted\]/s);
    expect(inShop()).toEqual(['b', 'data']);
    expect(await history()).toEqual(['superseded', 'superseded', 'failed', 'deployed']);
    expect(await up(entry(['b'], { data: false }))).toBe('');
    expect(JSON.stringify([plans, ctx.events])).not.toContain(PASSWORD);
    await up(entry(['b']));
    await up();
    expect([inShop(), await history()]).toEqual([['data'], []]);
  });

  it.each([
    ['an install', false],
    ['an upgrade', true],
  ])('is repaired after Helm was killed during %s', async (_what, isUpgrade) => {
    if (isUpgrade) await up(entry(['a']));
    const killed = up(entry(['c', 'stuck'])).catch((error: unknown) => api.stuck.push(String(error)));
    expect(await until('Helm waits', async () => api.stuck[0])).toBe('configmaps/shop/stuck');
    // As if quorate had died with Helm: what it writes after the kill is undone.
    const atKill = new Map(api.objects);
    const { stdout: child } = await runCommand(ctx, ['pgrep', '-P', String(process.pid), '-f', directory]);
    process.kill(Number.parseInt(child, 10), 'SIGKILL');
    api.objects.clear();
    await killed;
    api.objects.clear();
    for (const [key, one] of atKill) api.objects.set(key, one);
    expect((await history()).at(-1)).toMatch(/^pending-/);
    await up(entry(['a']));
    expect(inShop()).toEqual(['a', 'data']);
    expect((await history()).at(-1)).toBe('deployed');
  });

  it('stays after a hand-over, and a support bundle knows its password', async () => {
    await up({ ...entry(['a']), handOver: true });
    expect([await up({ ...entry(['b']), handOver: true }), await up()]).toEqual(['', 'shop/forget']);
    expect([inShop(), await history()]).toEqual([['a', 'data'], ['deployed']]);
    const collection = new Collection(ctx);
    await learnFromApi(
      collection,
      apiOf(ctx, () => api.kube),
    );
    expect(collection.secrets.find(PASSWORD)).not.toEqual([]);
  });
});

it("Helm does not send the user's Docker credentials", async () => {
  const sent = new Set<string | undefined>();
  const registry = createServer(({ headers }, response) => {
    sent.add(headers.authorization);
    response.writeHead(401, { 'www-authenticate': 'Basic realm="charts"' }).end();
  });
  await once(registry.listen(0, '127.0.0.1'), 'listening');
  const host = `127.0.0.1:${(registry.address() as AddressInfo).port}`;
  onTestFinished(() => void registry.close());
  writeFileSync(join(directory, 'config.json'), JSON.stringify({ auths: { [host]: { auth: btoa('user:word') } } }));
  vi.stubEnv('DOCKER_CONFIG', directory);
  vi.stubEnv('QUORATE_STATE_DIR', directory);
  const pull = ['pull', `oci://${host}/shop`, '--version=1.0.0', '--plain-http'];
  const find = async () => HELM;
  await withHelm(silentContext(), find, {}, (helm) => helm.run(pull, DEADLINE_MS));
  expect([...sent]).toEqual([undefined]);
});
