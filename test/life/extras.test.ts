// Steps on the production guide's cluster that would make life/life too long.

import { PRODUCTION } from './production.ts';
import { runSteps } from './run-steps.ts';
import { cutOffWriter } from './steps/cut-off-writer.ts';
import { deadPeer } from './steps/dead-peer.ts';
import { drills } from './steps/drills.ts';
import { dropIn } from './steps/drop-in.ts';
import { hostSettings } from './steps/host-settings.ts';
import { https } from './steps/https.ts';
import { nvidia } from './steps/nvidia.ts';
import { oidc } from './steps/oidc.ts';
import { outsidePeers } from './steps/outside-peers.ts';
import { powerCutUnwatched } from './steps/power-cut.ts';
import { retryRules } from './steps/retry-rules.ts';
import { sysctlReload } from './steps/sysctl-reload.ts';

runSteps('life/extras', PRODUCTION, [
  retryRules,
  hostSettings,
  sysctlReload,
  dropIn,
  nvidia,
  drills,
  outsidePeers,
  deadPeer,
  powerCutUnwatched,
  cutOffWriter,
  https,
  oidc,
]);
