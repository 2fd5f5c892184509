import { POD_SYSCTL_PLUGIN_PATHS, POD_SYSCTLS_RELOAD_PATH, podSysctls } from '../../node/network/pod-sysctls.ts';
import { renderScript, runScript } from '../../node/scripts/script.ts';
import { componentSteps, type FileGroupInput } from '../files/node-groups.ts';
import type { Step } from '../plan/step.ts';
import resetPodSysctls from './reset-pod-sysctls.sh';

const SCRIPT = renderScript(resetPodSysctls, { RELOAD_PATH: POD_SYSCTLS_RELOAD_PATH });

/** The running pods come first: once the unit is gone, nothing shows that they have short timeouts. */
export function podSysctlSteps(input: FileGroupInput): readonly Step[] {
  return componentSteps(input, [podSysctls]).map((step) => ({
    ...step,
    title: `give pods the kernel's TCP timeouts, ${step.title}`,
    run: async (ctx, tools) => {
      const options = { timeoutMs: 60_000 };
      await runScript(ctx, tools.fleet.machine(input.machine.name), SCRIPT, POD_SYSCTL_PLUGIN_PATHS, options);
      return step.run(ctx, tools);
    },
  }));
}
