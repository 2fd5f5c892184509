// A chart, a repository for it on loopback, and a pod network. Their pods need only the pause image of every node.
import { createHash } from 'node:crypto';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { gzipSync } from 'node:zlib';
import { imageReference } from '../../../src/artifacts/catalog.ts';
import { packFiles } from '../../../src/core/formats/tar.ts';
import { artifactPath } from '../artifacts.ts';
import { VERSION } from '../cli.ts';

export const PAUSE = imageReference('pause', VERSION);

/** QUORATE_HELM saves the download or the build. */
export const helmPath = (): Promise<string> => Promise.resolve(process.env.QUORATE_HELM || artifactPath('helm'));

const TEMPLATES = `apiVersion: apps/v1
kind: Deployment
metadata: { name: {{ .Release.Name }} }
spec:
  replicas: {{ .Values.replicas }}
  selector: { matchLabels: { app: {{ .Release.Name }} } }
  template:
    metadata: { labels: { app: {{ .Release.Name }} } }
    spec:
      terminationGracePeriodSeconds: 0
      nodeSelector: {{ toJson .Values.nodeSelector }}
      containers:
        - name: app
          image: ${PAUSE}
          command: [{{ .Values.command }}]
          env: [{ name: GREETING, value: {{ quote .Values.greeting }} }]
---
apiVersion: v1
kind: Secret
metadata: { name: {{ .Release.Name }} }
stringData: { password: {{ quote .Values.password }} }
{{- if .Values.refuse }}{{ fail (printf "refusing %s" .Values.password) }}{{ end }}
{{- if .Values.extra }}
---
apiVersion: v1
kind: ConfigMap
metadata: { name: extra }
{{- end }}
{{- if .Values.data }}
---
apiVersion: v1
kind: PersistentVolume
metadata: { name: {{ .Release.Name }} }
spec: { accessModes: [ReadWriteOnce], capacity: { storage: 1Mi }, hostPath: { path: /srv/shop } }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: data }
spec:
  accessModes: [ReadWriteOnce]
  resources: { requests: { storage: 1Mi } }
  volumeName: {{ .Release.Name }}
{{- end }}
{{- if .Values.definition }}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: orders.shop.test }
spec:
  group: shop.test
  scope: Namespaced
  names: { plural: orders, kind: Order }
  versions:
    - { name: v1, served: true, storage: true, schema: { openAPIV3Schema: { type: object } } }
{{- end }}
`;

/** By path below the chart's directory. */
export function chartFiles(version: string): Readonly<Record<string, string>> {
  return {
    'Chart.yaml': `apiVersion: v2\nname: shop\nversion: ${version}\n`,
    'values.yaml': 'replicas: 1\ncommand: /pause\ngreeting: hello\npassword: ""\nnodeSelector: {}\n',
    'templates/all.yaml': TEMPLATES,
  };
}

const definition = (plural: string, kind: string, version: string) => `---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: ${plural}.shop.test }
spec:
  group: shop.test
  scope: Namespaced
  names: { plural: ${plural}, kind: ${kind} }
  versions: [{ name: ${version}, served: true, storage: true, schema: { openAPIV3Schema: { type: object } } }]
`;

/** A StatefulSet with a generated password and a claim. Its `crds/` have an older definition of the chart shop. */
export const DATABASE_CHART: Readonly<Record<string, string>> = {
  'Chart.yaml': 'apiVersion: v2\nname: db\nversion: 1.0.0\n',
  'values.yaml': 'command: /pause\n',
  'crds/all.yaml': definition('orders', 'Order', 'v1alpha1') + definition('tables', 'Table', 'v1'),
  'templates/all.yaml': `{{- $old := lookup "v1" "Secret" .Release.Namespace "db" }}
apiVersion: v1
kind: Secret
metadata: { name: db }
data:
  password: {{ if $old }}{{ $old.data.password }}{{ else }}{{ randAlphaNum 16 | b64enc }}{{ end }}
---
apiVersion: shop.test/v1
kind: Table
metadata: { name: first }
---
apiVersion: v1
kind: PersistentVolume
metadata: { name: db }
spec: { accessModes: [ReadWriteOnce], capacity: { storage: 1Mi }, hostPath: { path: /srv/db } }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: db }
spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Mi } }, volumeName: db }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: db }
spec:
  selector: { matchLabels: { app: db } }
  template:
    metadata: { labels: { app: db } }
    spec:
      terminationGracePeriodSeconds: 0
      containers: [{ name: db, image: "${PAUSE}", command: [{{ .Values.command }}] }]
`,
};

export interface ChartRepository {
  /** 127.0.0.1:PORT. It serves a repository at /charts, and an OCI registry with the repository charts/shop. */
  readonly host: string;
  readonly requests: readonly string[];
  close(): void;
}

/** Serves the chart shop in these versions, to clients with the credentials `user:password`. */
export async function serveCharts(versions: readonly string[], credentials: string): Promise<ChartRepository> {
  const served = new Map<string, { readonly body: Buffer; readonly type?: string }>();
  const digestOf = (body: Buffer) => `sha256:${createHash('sha256').update(body).digest('hex')}`;
  const blob = (mediaType: string, body: Buffer) => {
    served.set(`/v2/charts/shop/blobs/${digestOf(body)}`, { body });
    return { mediaType, digest: digestOf(body), size: body.length };
  };
  const json = (value: object) => Buffer.from(JSON.stringify(value));
  for (const version of versions) {
    const files = Object.entries(chartFiles(version)).map(([name, content]) => ({
      name: `shop/${name}`,
      content,
      mode: 0o644,
    }));
    const body = gzipSync(await packFiles(files));
    served.set(`/charts/shop-${version}.tgz`, { body });
    const config = blob('application/vnd.cncf.helm.config.v1+json', json({ apiVersion: 'v2', name: 'shop', version }));
    const layers = [blob('application/vnd.cncf.helm.chart.content.v1.tar+gzip', body)];
    const manifest = {
      body: json({ schemaVersion: 2, config, layers }),
      type: 'application/vnd.oci.image.manifest.v1+json',
    };
    for (const name of [version, digestOf(manifest.body)]) served.set(`/v2/charts/shop/manifests/${name}`, manifest);
  }
  const shop = versions.map((version) => ({ apiVersion: 'v2', name: 'shop', version, urls: [`shop-${version}.tgz`] }));
  served.set('/charts/index.yaml', { body: json({ apiVersion: 'v1', entries: { shop } }) });
  const requests: string[] = [];
  const server = createServer(({ url = '', headers }, response) => {
    requests.push(url);
    const found = served.get(url);
    if (headers.authorization !== `Basic ${btoa(credentials)}`)
      response.writeHead(401, { 'www-authenticate': 'Basic realm="charts"' }).end();
    else if (found === undefined) response.writeHead(404).end();
    else {
      const { body, type = 'application/octet-stream' } = found;
      response.writeHead(200, {
        'content-type': type,
        'content-length': body.length,
        'docker-content-digest': digestOf(body),
      });
      response.end(body);
    }
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return { host: `127.0.0.1:${(server.address() as AddressInfo).port}`, requests, close: () => void server.close() };
}

/** A pod network for one node. Its pod writes the CNI configuration with the machine's own shell. */
export function podNetworkManifest(subnet: string): string {
  const ipam = { type: 'host-local', subnet, routes: [{ dst: '0.0.0.0/0' }] };
  const conflist = JSON.stringify({ cniVersion: '1.0.0', name: 'test', plugins: [{ type: 'ptp', ipam }] });
  const paths = ['/usr', '/lib', '/lib64', '/etc/cni/net.d'];
  const container = {
    name: 'install',
    image: PAUSE,
    securityContext: { runAsUser: 0 },
    command: ['/usr/bin/sh', '-c', 'echo "$0" > /etc/cni/net.d/10-test.conflist && exec /pause', conflist],
    volumeMounts: paths.map((mountPath, index) => ({ name: `host-${index}`, mountPath })),
  };
  const volumes = paths.map((path, index) => ({
    name: `host-${index}`,
    hostPath: { path, type: 'DirectoryOrCreate' },
  }));
  const labels = { app: 'network' };
  const spec = { hostNetwork: true, tolerations: [{ operator: 'Exists' }], containers: [container], volumes };
  return JSON.stringify({
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    metadata: { name: 'network' },
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
  });
}
