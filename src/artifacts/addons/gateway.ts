import { goProject } from '../recipes/go-project.ts';
import { github, oneBinary, recipe } from '../recipes/recipe-parts.ts';
import type { GoModule, SourceEdit, SourceProject } from '../recipes/recipe-types.ts';
import type { AddonRecord } from './record.ts';

const TRAEFIK_MODULE: GoModule = {
  path: 'github.com/traefik/traefik/v3',
  version: 'v3.7.10',
  sum: 'h1:M1nA8OnQy59LqfDtEpsmXfAtth9NrmXdC2i+miAWgI4=',
};
/** Traefik v3.7 supports v1.5. Only its definitions are used. */
const API_MODULE: GoModule = {
  path: 'sigs.k8s.io/gateway-api',
  version: 'v1.5.1',
  sum: 'h1:RqVRIlkhLhUO8wOHKTLnTJA6o/1un4po4/6M1nRzdd0=',
};

/** The definitions in gateway-api-manifest: the standard channel. */
export const GATEWAY_API_RESOURCES: readonly string[] = [
  ...['backendtlspolicies', 'gatewayclasses', 'gateways', 'grpcroutes'],
  ...['httproutes', 'listenersets', 'referencegrants', 'tlsroutes'],
];

const withoutExtension: SourceEdit = (content) => content.replace(/^.*(?:dynamic\/ext\b|\text\.[A-Z]).*\n/gm, '');
const noProvider = 'challenge.Provider(nil), errors.New("this build has no DNS providers")';

/**
 * Its module lacks the one of the commercial edition's two empty structs. A build from source has no dashboard, and no
 * DNS providers for ACME, which bring the clients of more than a hundred services.
 */
const TRAEFIK: SourceProject = goProject('traefik', [TRAEFIK_MODULE], {
  flags: [`-X ${TRAEFIK_MODULE.path}/pkg/version.Version=${TRAEFIK_MODULE.version.slice(1)}`],
  edits: {
    'go.mod': withoutExtension,
    'pkg/config/dynamic/http_config.go': withoutExtension,
    'pkg/config/dynamic/zz_generated.deepcopy.go': (content) =>
      content.replace(/^\tout\.(HTTP|Router) = in\.\1\n/gm, ''),
    'pkg/provider/acme/provider.go': (content) =>
      content.replace(/^.*\/providers\/dns"\n/m, '').replace(/dns\.NewDNSChallengeProviderByName\(.*\)/, noProvider),
  },
});

export const gateway = {
  isWanted: (needs) => needs.gateway === true,
  versions: { traefik: TRAEFIK.version, gatewayApi: API_MODULE.version },
  modules: { traefik: TRAEFIK_MODULE.path, gatewayApi: API_MODULE.path },
  images: {
    traefik: {
      reference: `docker.io/library/traefik:${TRAEFIK.version}`,
      recipe: oneBinary('traefik', '/usr/local/bin/traefik'),
    },
  },
  manifests: {
    'gateway-api-manifest': {
      repository: 'kubernetes-sigs/gateway-api',
      project: goProject('gateway-api', [API_MODULE]),
      files: GATEWAY_API_RESOURCES.map((name) => `config/crd/standard/gateway.networking.k8s.io_${name}.yaml`),
      sha256: 'd6e67f4b3e70234b5b17ea43a36cf9c545df0b791acbcd0c9fbc7b681b5b268e',
    },
  },
  binaries: (_kubernetesVersion, arch) => [
    recipe('traefik', TRAEFIK, `${TRAEFIK_MODULE.path}/cmd/traefik`, {
      url: github('traefik/traefik', TRAEFIK.version, `traefik_${TRAEFIK.version}_linux_${arch}.tar.gz`),
      checksum: `traefik_${TRAEFIK.version}_checksums.txt`,
      entry: 'traefik',
    }),
  ],
} as const satisfies AddonRecord;
