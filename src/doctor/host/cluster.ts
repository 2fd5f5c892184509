import { knownArchitectures } from '../../artifacts/architectures.ts';
import { GO_VERSION, toolchainUrls } from '../../artifacts/build/index.ts';
import { bundleContains } from '../../artifacts/bundle/open.ts';
import { requiredArtifacts } from '../../artifacts/catalog.ts';
import { listArtifacts } from '../../artifacts/list.ts';
import { forArchitectures } from '../../artifacts/platform.ts';
import { upstreamUrls } from '../../artifacts/pull.ts';
import { type Artifact, optionalFor } from '../../artifacts/types.ts';
import { adviceFor } from '../../cluster/advice/advice.ts';
import type { Context } from '../../core/context.ts';
import { count } from '../../core/terminal/format.ts';
import { controlPlanes, machinesOf } from '../../spec/types.ts';
import { failureTolerance, quorum } from '../../spec/voters.ts';
import type { Host } from './host.ts';
import { failed, type HostCheck, missingToolsFinding, ok, skipped, warning } from './types.ts';

/** Needed for builds from source, beside Go. */
const BUILD_PACKAGES = ['gcc', 'libc6-dev', 'libseccomp-dev', 'pkg-config'];

export const sourcesCheck: HostCheck = {
  id: 'sources',
  title: 'all artifacts are available',
  onlyOurs: { part: 'kubelet', why: 'the machines of an adopted cluster have their own' },
  run: async (ctx, { host, spec, bundle }) => {
    const listed = await listArtifacts(forArchitectures(requiredArtifacts(spec), await knownArchitectures(spec)));
    const uncached = listed.flatMap(({ state, artifact }) =>
      state === 'cached' || optionalFor(artifact) ? [] : artifact,
    );
    if (uncached.length === 0) return ok('all are in the cache');
    const opened = await bundle?.(ctx);
    const missing = uncached.filter((artifact) => opened === undefined || !bundleContains(opened, artifact));
    if (missing.length === 0) return ok('all are in the cache or in the bundle');
    const wanted = `${count(missing.length, 'artifact')} not in the cache`;
    // A private registry may need credentials and a CA certificate, which only a real pull uses.
    const isUpstreams = ({ kind }: Artifact) => kind === 'binary' || spec.registries?.default === undefined;
    const problems = spec.fips
      ? ['upstream publishes none for FIPS 140-3']
      : await problemsOf(ctx, host, upstreamUrls(missing.filter(isUpstreams)));
    if (problems.length === 0 && !missing.every(isUpstreams))
      return skipped(`${wanted}; to try ${spec.registries?.default}, run: quorate artifacts pull`);
    if (problems.length === 0) return ok(`${wanted}; upstream's releases and registries are reachable`);
    const evidence = `${wanted}, and some cannot be downloaded (${problems[0]})`;
    if ((await host.which('gcc')) === undefined) {
      return missingToolsFinding('failed', `${evidence}; there is no C compiler to build them`, BUILD_PACKAGES);
    }
    const go = await host.go(ctx);
    if (go !== undefined) return ok(`${evidence}; Go ${go} will build them from source`);
    const urls = await toolchainUrls(ctx, host.env);
    if ((await problemsOf(ctx, host, urls)).length < urls.length) {
      return ok(`${evidence}; Go ${GO_VERSION} will be downloaded and build them from source`);
    }
    return failed(
      `${evidence}; Go, which could build them, cannot be downloaded either`,
      'set HTTPS_PROXY if this host needs a proxy, or copy a bundle here: quorate artifacts pull --bundle DIR',
    );
  },
};

async function problemsOf(ctx: Context, host: Host, urls: readonly string[]): Promise<readonly string[]> {
  const problems = await Promise.all(urls.map((url) => host.reach(ctx, url)));
  return problems.filter((problem) => problem !== undefined);
}

export const votersCheck: HostCheck = {
  id: 'voters',
  title: 'the cluster survives the loss of a control plane',
  run: async (_ctx, { spec }) => {
    const voters = spec.etcd.topology === 'external' ? machinesOf(spec, 'etcd').length : controlPlanes(spec).length;
    const evidence = `${count(voters, 'voter')}: quorum ${quorum(voters)}, ${failureTolerance(voters)} may fail`;
    const { evenVoters, addControlPlanes } = adviceFor(spec);
    const odd = `use ${voters + 1} voters: an even number tolerates no more failures than ${voters - 1}`;
    if (voters % 2 === 0) return { state: evenVoters, evidence, fix: odd };
    if (voters === 1) return warning(`${evidence}: any failure stops the cluster`, addControlPlanes);
    return ok(evidence);
  },
};
