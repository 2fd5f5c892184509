// The files of a one-machine cluster with add-ons, and the secrets that are planted in them.
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { AddonEntry } from '../../../src/spec/settings/charts.ts';
import { clusterYaml } from '../clusters.ts';

export const DIR = mkdtempSync(join(tmpdir(), 'quorate-addons-'));
export const [FILE, KUBECONFIG] = [join(DIR, 'cluster.yaml'), join(DIR, 'kubeconfig')];
export const ADDRESS = '10.158.0.11';
/** Plain words, so that nothing recognises them by their shape. */
export const SECRET = {
  repository: 'amber-otter-sings',
  inline: 'brisk-walrus-naps',
  greeting: 'hushed-lemur-waves',
  file: 'coral-heron-dives',
  manifest: 'dusty-gecko-hums',
  api: 'eager "mole" & digs',
  variable: 'fuzzy-newt-reads',
  configMap: 'giddy-yak-paints',
  machine: 'humble-ibis-rows',
  comment: 'ivory-crab-knits',
};
export const NETWORK: AddonEntry = {
  name: 'network',
  namespace: 'network',
  manifests: ['network.json'],
  podNetwork: true,
  podSecurity: 'privileged',
};
export const SETTINGS: AddonEntry = { name: 'settings', namespace: 'shop', manifests: ['settings'] };
export const SETTINGS_YAML = `apiVersion: shop.test/v1
kind: Order
metadata: { name: first }
---
apiVersion: v1
kind: Secret
metadata: { name: settings }
stringData: { key: ${SECRET.manifest} }
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: settings }
spec: { podSelector: {}, ingress: [{ from: [{ podSelector: {} }] }] }
`;
export const configMap = (name: string, data: string) =>
  `apiVersion: v1\nkind: ConfigMap\nmetadata: { name: ${name} }\ndata: { ${data} }\n`;

export function put(name: string, content: string): void {
  mkdirSync(dirname(join(DIR, name)), { recursive: true });
  writeFileSync(join(DIR, name), content);
}

export function list(...addons: readonly AddonEntry[]): void {
  put('cluster.yaml', `# ${SECRET.comment}\n${clusterYaml('helm', { addons })}`);
}
