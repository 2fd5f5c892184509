// Health conditions that fail whenever their rules find something, so that `health` agrees with `diagnose`.

import { controlPlanes, isNode } from '../../../spec/types.ts';
import {
  type Condition,
  expectNoProblems,
  type Problem,
  requireAllMachines,
  unchecked,
} from '../../findings/condition.ts';
import type { Finding } from '../../findings/finding.ts';
import { problemOf } from '../../findings/finding.ts';
import { nodesUnderPressure } from './kubelet.ts';
import { failedSandboxes, lostFlannelState } from './pod-network.ts';
import { unresponsiveRuntimes } from './services.ts';
import { overriddenManifests } from './static-pods.ts';

const withEvidence = (one: Finding): Problem => problemOf(one, `${one.title}: ${one.found.join('; ')}`);

export const manifestsInEffect: Condition = {
  id: 'manifests',
  title: 'static pods run as their manifests say',
  isReportedOnly: true,
  check: (spec, observed) =>
    requireAllMachines(
      controlPlanes(spec),
      observed,
      expectNoProblems(overriddenManifests(spec, observed).map(withEvidence), 'on every control plane'),
    ),
};

export const podsStart: Condition = {
  id: 'pod-starts',
  title: 'no node fails to start pods',
  isReportedOnly: true,
  check: (spec, observed) => {
    const found = [nodesUnderPressure, unresponsiveRuntimes, lostFlannelState, failedSandboxes].flatMap((rule) =>
      rule(spec, observed),
    );
    if (found.length === 0 && observed.inspection?.sandboxes === undefined) return unchecked(observed, 'sandboxes');
    return requireAllMachines(
      spec.machines.filter(isNode),
      observed,
      // Only `diagnose` masks the cluster's Secrets in the runtime's error.
      expectNoProblems(
        found.map((one) => problemOf(one, one.title)),
        'no repeated sandbox failures',
      ),
    );
  },
};
