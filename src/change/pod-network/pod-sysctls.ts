import { POD_SYSCTL_PLUGIN_PATHS, POD_SYSCTLS_RELOAD_PATH, podSysctls } from '../../node/network/pod-sysctls.ts';
import { renderScript } from '../../node/scripts/script.ts';
import { componentSteps, type FileGroupInput } from '../files/node-groups.ts';
import type { Step } from '../plan/step.ts';
import resetPodSysctls from './reset-pod-sysctls.sh';

/** The running pods come first: once the unit is gone, nothing shows that they have short timeouts. */
export function podSysctlSteps(input: FileGroupInput): readonly Step[] {
  const script = renderScript(resetPodSysctls, { RELOAD_PATH: POD_SYSCTLS_RELOAD_PATH });
  return componentSteps(input, [podSysctls]).map((step) => ({
    ...step,
    title: `give pods the kernel's TCP timeouts, ${step.title}`,
    run: async (ctx, tools) => {
      const argv = ['sh', '-c', script, 'reset-pod-sysctls', ...POD_SYSCTL_PLUGIN_PATHS];
      await tools.fleet.machine(input.machine.name).exec(ctx, argv, { timeoutMs: 60_000 });
      return step.run(ctx, tools);
    },
  }));
}
