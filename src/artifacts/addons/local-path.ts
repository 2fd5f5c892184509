// local-path-provisioner, and the BusyBox that creates and deletes the directories of its volumes.
import { DEFAULT_KUBERNETES_VERSION } from '../../spec/versions/releases.ts';
import { goProject, kubernetes } from '../recipes/go-project.ts';
import { oneBinary, recipe } from '../recipes/recipe-parts.ts';
import type { GoModule, ImageRecipe, SourceProject } from '../recipes/recipe-types.ts';
import type { AddonRecord } from './record.ts';

const MODULE: GoModule = {
  path: 'github.com/rancher/local-path-provisioner',
  version: 'v0.0.37',
  sum: 'h1:xRGhYXH31HtfbYWA9Qe8zAqCmHuw4dDRZNrDlWe0OQg=',
};
const BUSYBOX_VERSION = '1.37.0-musl';

function project(kubernetesVersion: string): SourceProject {
  return goProject('local-path-provisioner', [MODULE], {
    builtWith: kubernetes(kubernetesVersion),
    flags: [`-X main.VERSION=${MODULE.version}`],
  });
}

/**
 * Debian builds BusyBox without FEATURE_WGET_TIMEOUT, so its `wget -T` writes to a null pointer. GNU Wget takes its
 * place. That rules out busybox-static, whose shell runs its own applets whatever the PATH has.
 */
const BUSYBOX: ImageRecipe = {
  name: 'busybox',
  files: [],
  packages: ['busybox', 'wget'],
  hasApplets: true,
  // GNU Wget would try 20 times, and BusyBox's gives up at the first timeout.
  texts: { '/etc/wgetrc': 'tries = 1\n' },
  entrypoint: [],
  cmd: ['sh'],
};

export const localPath = {
  isWanted: ({ storage }) => storage?.local === true,
  versions: { localPathProvisioner: MODULE.version, busybox: BUSYBOX_VERSION },
  modules: { localPathProvisioner: MODULE.path },
  images: {
    'local-path-provisioner': {
      reference: `docker.io/rancher/local-path-provisioner:${MODULE.version}`,
      recipe: oneBinary('local-path-provisioner', '/usr/bin/local-path-provisioner'),
    },
    busybox: { reference: `docker.io/library/busybox:${BUSYBOX_VERSION}`, recipe: BUSYBOX },
  },
  manifests: {
    'local-path-manifest': {
      repository: 'rancher/local-path-provisioner',
      project: project(DEFAULT_KUBERNETES_VERSION),
      files: ['deploy/local-path-storage.yaml'],
      sha256: '9781b39c24f3f651bd6d6e41b561e04e4904bbdb6d4f8c7a6009df3a702dcd65',
    },
  },
  binaries: (kubernetesVersion) => [recipe('local-path-provisioner', project(kubernetesVersion), MODULE.path)],
} as const satisfies AddonRecord;
