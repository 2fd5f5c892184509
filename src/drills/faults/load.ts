// Too much load for a machine or an API server.
import { apiServerPortOf } from '../../spec/owners.ts';
import { numberOption } from './fault.ts';
import { scriptFault } from './script-fault.ts';
import apiFloodScript from './scripts/api-flood.sh';
import cpuHogScript from './scripts/cpu-hog.sh';

/** Option: `workers` per machine. */
export const cpuHog = scriptFault({
  name: 'cpu-hog',
  title: (targets, options) => `${numberOption(options, 'workers', 8)} busy loops run on ${targets.join(', ')}`,
  script: cpuHogScript,
  variables: (_machine, { options }) => ({ LOOPS: numberOption(options, 'workers', 8) }),
});

/** Option: `clients` per machine. */
export const apiFlood = scriptFault({
  name: 'api-flood',
  title: (targets, options) =>
    `${numberOption(options, 'clients', 8)} clients flood the API server of ${targets.join(', ')}`,
  script: apiFloodScript,
  variables: ({ address }, { options }, { spec }) => ({
    ADDRESS: address,
    API_PORT: apiServerPortOf(spec),
    LOOPS: numberOption(options, 'clients', 8),
  }),
});
