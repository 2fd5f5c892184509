import { describe, expect, it } from 'vitest';
import { goBuildArguments } from '../../../../src/artifacts/build/compile.ts';
import { checkDownload, renderWrapperGoMod } from '../../../../src/artifacts/build/modules.ts';
import { planBuilds, type SourceBuild } from '../../../../src/artifacts/build/projects.ts';
import { describeMissing, goEnv, memoryLimitMiB } from '../../../../src/artifacts/build/tools.ts';
import { requiredArtifacts, supportedKubernetesVersions, testArtifacts } from '../../../../src/artifacts/catalog.ts';
import type { BinaryRecipe } from '../../../../src/artifacts/recipes/recipe-types.ts';
import { binariesFor, binaryRecipes } from '../../../../src/artifacts/recipes/recipes.ts';
import type { Artifact } from '../../../../src/artifacts/types.ts';

/** The one build that makes these programs of the newest release. */
function buildOf(...names: string[]): SourceBuild {
  const recipes = binaryRecipes('v1.37.3').filter(({ name }) => names.includes(name));
  const [build, ...more] = planBuilds(recipes);
  if (!build || more.length > 0) throw new Error(`${names} take ${more.length + 1} builds`);
  return build;
}

function recipesOf(artifacts: readonly Artifact[]): readonly BinaryRecipe[] {
  const recipes = artifacts.flatMap(binariesFor);
  return [...new Map(recipes.map((recipe) => [`${recipe.name} ${recipe.version}`, recipe])).values()];
}

const MODULE = { path: 'example.org/m', version: 'v1.0.0', sum: 'h1:right=' };
const ANSWER = { Path: MODULE.path, Version: MODULE.version, Sum: MODULE.sum, Dir: '/d', GoMod: '/d/go.mod' };
const KUBERNETES_MOD = {
  Go: '1.26.0',
  Godebug: [{ Key: 'default', Value: 'go1.26' }],
  Require: [
    { Path: 'golang.org/x/net', Version: 'v0.49.0' },
    { Path: 'k8s.io/api', Version: 'v0.0.0' },
  ],
  Replace: [
    { Old: { Path: 'k8s.io/api' }, New: { Path: './staging/src/k8s.io/api' } },
    { Old: { Path: 'example.org/fork' }, New: { Path: '../elsewhere' } },
  ],
};

describe('builds', () => {
  const summary = (kubernetesVersion: string) =>
    planBuilds(recipesOf(requiredArtifacts({ kubernetesVersion }))).map(
      ({ lead, recipes }) => `${lead.id}: ${recipes.map(({ name }) => name).join(' ')}`,
    );

  it('compile Kubernetes and its add-ons together', () => {
    expect(summary('v1.37.3')).toMatchInlineSnapshot(`
      [
        "kubernetes-v1.37.3: kubelet kubectl kubeadm kube-apiserver kube-controller-manager kube-scheduler kube-proxy coredns flanneld metrics-server",
        "etcd-v3.7.4: etcd etcdctl etcdutl",
        "containerd-v2.4.2: containerd ctr containerd-shim-runc-v2",
        "runc-v1.5.2: runc",
        "cni-plugins-v1.9.1: bridge ptp loopback host-local portmap bandwidth tuning dhcp dummy firewall host-device ipvlan macvlan sbr static tap vlan vrf",
        "pause-3.10.2: pause",
      ]
    `);
  });

  it('compile an add-on that several releases share as the newest of them does', () => {
    expect(summary('v1.34.4')).toMatchInlineSnapshot(`
      [
        "kubernetes-v1.34.4: kubelet kubectl kubeadm kube-apiserver kube-controller-manager kube-scheduler kube-proxy",
        "etcd-v3.6.14: etcd etcdctl etcdutl",
        "containerd-v2.4.1: containerd ctr containerd-shim-runc-v2",
        "runc-v1.5.2: runc",
        "cni-plugins-v1.9.1: bridge ptp loopback host-local portmap bandwidth tuning dhcp dummy firewall host-device ipvlan macvlan sbr static tap vlan vrf",
        "kubernetes-v1.35.4: coredns",
        "pause-3.10.2: pause",
        "kubernetes-v1.37.3: flanneld metrics-server",
      ]
    `);
  });

  it('add the test image to the build of Kubernetes', () => {
    const builds = planBuilds(recipesOf([...requiredArtifacts({ kubernetesVersion: 'v1.37.3' }), ...testArtifacts()]));
    const kubernetes = builds.find(({ lead }) => lead.id === 'kubernetes-v1.37.3');
    expect(kubernetes?.recipes.map(({ name }) => name)).toEqual(expect.arrayContaining(['kubelet', 'agnhost']));
  });

  it('have projects that need the same tags and the same use of C', () => {
    for (const version of supportedKubernetesVersions())
      for (const { lead, projects } of planBuilds(binaryRecipes(version)))
        for (const { compiler, cgo, tags } of projects)
          expect({ compiler, cgo, tags }).toEqual({ compiler: lead.compiler, cgo: lead.cgo, tags: lead.tags });
  });
});

describe('wrapper module', () => {
  it('replaces what Kubernetes keeps in its own tree by the modules that are published of it', () => {
    expect(renderWrapperGoMod(buildOf('kubelet'), KUBERNETES_MOD)).toMatchInlineSnapshot(`
      "module quorate.local/build

      go 1.26.0

      godebug default=go1.26
      require k8s.io/kubernetes v1.37.3
      replace k8s.io/api => k8s.io/api v0.37.3
      "
    `);
  });

  it('requires the three modules of etcd and ignores their replacements', () => {
    const replace = [{ Old: { Path: 'go.etcd.io/etcd/api/v3' }, New: { Path: '../api' } }];
    expect(renderWrapperGoMod(buildOf('etcd'), { Go: '1.26.0', Replace: replace })).toMatchInlineSnapshot(`
      "module quorate.local/build

      go 1.26.0

      require go.etcd.io/etcd/server/v3 v3.7.4
      require go.etcd.io/etcd/etcdctl/v3 v3.7.4
      require go.etcd.io/etcd/etcdutl/v3 v3.7.4
      "
    `);
  });

  it('compiles add-ons from copies, whose go.mod names the versions of Kubernetes', () => {
    expect(renderWrapperGoMod(buildOf('kubelet', 'coredns', 'metrics-server'), KUBERNETES_MOD)).toMatchInlineSnapshot(`
      "module quorate.local/build

      go 1.26.0

      godebug default=go1.26
      require k8s.io/kubernetes v1.37.3
      require github.com/coredns/coredns v1.14.6
      require sigs.k8s.io/metrics-server v0.9.0
      replace k8s.io/api => k8s.io/api v0.37.3
      replace github.com/coredns/coredns => ./modules/github.com_coredns_coredns
      replace sigs.k8s.io/metrics-server => ./modules/sigs.k8s.io_metrics-server
      "
    `);
  });

  it('repeats the replacements of the main module that are modules too', () => {
    const replace = [
      { Old: { Path: 'example.org/lib' }, New: { Path: 'example.org/fork', Version: 'v0.21.0-1' } },
      { Old: { Path: 'example.org/old', Version: 'v1.0.0' }, New: { Path: 'example.org/old', Version: 'v1.0.1' } },
      { Old: { Path: 'example.org/local' }, New: { Path: './local' } },
    ];
    const text = renderWrapperGoMod(buildOf('cilium-agent'), { Go: '1.26.6', Replace: replace });
    expect(text.split('\n').filter((line) => line.startsWith('replace'))).toEqual([
      'replace example.org/lib => example.org/fork v0.21.0-1',
      'replace example.org/old v1.0.0 => example.org/old v1.0.1',
    ]);
  });

  it('compiles a module that lacks files from a copy', () => {
    const text = renderWrapperGoMod(buildOf('alertmanager'), { Go: '1.26.0' });
    expect(text).toContain('replace github.com/prometheus/alertmanager => ./modules/');
  });

  it("knows the module's version of a release of Prometheus", () => {
    expect(buildOf('prometheus').lead).toMatchObject({ version: 'v3.15.0', modules: [{ version: 'v0.315.0' }] });
  });
});

describe('changes to source code', () => {
  const edit = (program: string, path: string, content: string) => {
    const change = buildOf(program).projects[0]?.edits?.[path];
    if (!change) throw new Error(`${program} does not change ${path}`);
    return change(content);
  };

  it('leave plugins for clouds out of CoreDNS, and nothing else', () => {
    const before = ['cache', 'route53', 'azure', 'trace', 'transfer', 'forward'].map(
      (name) => `\t_ "github.com/coredns/coredns/plugin/${name}"`,
    );
    expect(edit('coredns', 'core/plugin/zplugin.go', before.join('\n'))).toMatchInlineSnapshot(`
      "	_ "github.com/coredns/coredns/plugin/cache"
      	_ "github.com/coredns/coredns/plugin/transfer"
      	_ "github.com/coredns/coredns/plugin/forward""
    `);
  });

  it('leave the backends out of flannel that cannot be compiled', () => {
    const before = ['udp', 'vxlan', 'tencentvpc'].map(
      (name) => `\t_ "github.com/flannel-io/flannel/pkg/backend/${name}"`,
    );
    const after = edit('flanneld', 'main.go', ['\t"github.com/flannel-io/flannel/pkg/udp"', ...before].join('\n'));
    expect(after).toMatchInlineSnapshot(`
      "	"github.com/flannel-io/flannel/pkg/udp"
      	_ "github.com/flannel-io/flannel/pkg/backend/vxlan""
    `);
  });
});

describe('module download', () => {
  it('accepts the pinned hash', () => {
    expect(checkDownload(MODULE, ANSWER, '')).toEqual({ module: MODULE, dir: '/d', goMod: '/d/go.mod' });
  });

  it('refuses another hash', () => {
    expect(() => checkDownload(MODULE, { ...ANSWER, Sum: 'h1:wrong=' }, '')).toThrowError(
      expect.objectContaining({
        code: 'ARTIFACT_CORRUPT',
        message: 'module example.org/m@v1.0.0 has h1:wrong=, the catalog pins h1:right=',
      }),
    );
  });

  it('tells what go said when a module cannot be had', () => {
    expect(() => checkDownload(MODULE, undefined, 'dial tcp: no route to host')).toThrow('no route to host');
    expect(() => checkDownload(MODULE, { ...ANSWER, Error: 'not found' }, '')).toThrow('not found');
  });
});

describe('go command', () => {
  it('builds all wanted programs of a project at once, reproducibly', () => {
    expect(goBuildArguments(buildOf('containerd', 'ctr'), '/stage')).toMatchInlineSnapshot(`
      [
        "build",
        "-v",
        "-mod=mod",
        "-tags=no_btrfs,no_devmapper,no_zfs",
        "-trimpath",
        "-gcflags=all=-dwarf=false",
        "-ldflags=github.com/containerd/containerd/v2/cmd/containerd=-s -w -X github.com/containerd/containerd/v2/version.Version=v2.4.2",
        "-ldflags=github.com/containerd/containerd/v2/cmd/ctr=-s -w -X github.com/containerd/containerd/v2/version.Version=v2.4.2",
        "-o",
        "/stage/",
        "github.com/containerd/containerd/v2/cmd/containerd",
        "github.com/containerd/containerd/v2/cmd/ctr",
      ]
    `);
  });

  it('gives each program its own version', () => {
    const flags = goBuildArguments(buildOf('kubelet', 'metrics-server', 'agnhost'), '/stage').filter((argument) =>
      argument.startsWith('-ldflags='),
    );
    expect(flags).toEqual([
      expect.stringMatching(
        /^-ldflags=k8s\.io\/kubernetes\/cmd\/kubelet=-s -w .*-X k8s\.io\/component-base\/version\.gitVersion=v1\.37\.3 /,
      ),
      '-ldflags=sigs.k8s.io/metrics-server/cmd/metrics-server=-s -w -X k8s.io/client-go/pkg/version.gitVersion=v0.9.0',
      '-ldflags=k8s.io/kubernetes/test/images/agnhost=-s -w',
    ]);
  });

  it("is shielded from the user's flags and workspace but not from the proxy settings", () => {
    const env = goEnv(true, { HOME: '/root', GOFLAGS: '-mod=vendor', GOPROXY: 'direct' });
    expect(env).toMatchObject({ CGO_ENABLED: '1', GOFLAGS: '-mod=mod', GOWORK: 'off' });
    expect(env).not.toHaveProperty('GOPROXY');
    expect(env).not.toHaveProperty('HOME');
    expect(goEnv(false, {})).toHaveProperty('HOME');
  });
});

describe('memory of a compiler', () => {
  const GIB = 1024 ** 3;

  it('is a share of half of the host, but enough to link and no more than helps', () => {
    expect(memoryLimitMiB(5 * GIB, 2)).toBe(1280);
    expect(memoryLimitMiB(64 * GIB, 2)).toBe(1536);
    expect(memoryLimitMiB(4 * GIB, 8)).toBe(1024);
  });
});

describe('missing tools', () => {
  it('are named with their Debian packages', () => {
    expect(describeMissing(buildOf('runc').lead.tools)).toBe(
      'gcc, pkg-config, libseccomp (headers) not found on this host; ' +
        'on Debian: apt-get install gcc libc6-dev pkg-config libseccomp-dev',
    );
  });
});
