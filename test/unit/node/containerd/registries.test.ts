import { describe, expect, it } from 'vitest';
import type { RegistryAccess } from '../../../../src/artifacts/download/registry-access.ts';
import { filesOf } from '../../../../src/node/component.ts';
import { registries } from '../../../../src/node/containerd/registries.ts';
import type { RegistriesSpec } from '../../../../src/spec/types.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { nodeInput } from '../../../helpers/system/files.ts';
import { asText, makeFacts } from '../helpers.ts';

const SETTINGS: RegistriesSpec = {
  default: 'registry.example.com/k8s',
  mirrors: { 'docker.io': ['https://mirror.example.com', 'https://harbor.example.com/v2/hub'] },
  credentialsFile: '~/.docker/config.json',
  caFiles: { 'registry.example.com': '~/ca.crt' },
};
const ACCESS: RegistryAccess = {
  credentials: new Map([
    ['registry.example.com', 'b3BzOnNlY3JldA=='],
    ['docker.io', 'aHViOnNlY3JldA=='],
    ['private.example.com', 'YTpi'],
  ]),
  caBundles: new Map([['registry.example.com', 'PEM\n']]),
};

function filesWith(settings: RegistriesSpec | undefined, registryAccess?: RegistryAccess) {
  const spec = makeSpec({ overrides: settings === undefined ? {} : { registries: settings } });
  const input = nodeInput(spec, spec.machines[0] ?? expect.fail(), makeFacts());
  return filesOf(registries, { ...input, ...(registryAccess === undefined ? {} : { registryAccess }) });
}

describe('registries on machines', () => {
  it('are files for containerd and the kubelet; each login goes only to its own registry', () => {
    expect(asText(filesWith(SETTINGS, ACCESS))).toMatchSnapshot();
  });

  it('change nothing without settings, or without the files that the settings name', () => {
    expect(filesWith(undefined)).toEqual([]);
    expect(filesWith(SETTINGS)).toEqual([]);
  });
});
