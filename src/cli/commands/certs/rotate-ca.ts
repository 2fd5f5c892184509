import { Option } from 'commander';
import type { RotationStage } from '../../../pki/rotation.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { runRotation } from './rotation.ts';

export const command: CommandDefinition = {
  kind: 'Rotation',
  description:
    'Rotates the cluster CA, the etcd CA and the front-proxy CA in three stages, to the CAs that spec.pki names and otherwise to new self-signed ones. trust: everything trusts the old and the new CAs. reissue: the new CAs sign every certificate. distrust: nothing trusts the old CAs. Each stage shows its plan, asks for confirmation, and changes one machine at a time. An interrupted run continues with the same command. Before the last stage begins, --rollback restores the old CAs. After the first and the second stage, every user needs a new kubeconfig.',
  examples: [
    ['quorate certs rotate-ca --until trust', 'the first stage; then hand out kubeconfigs'],
    ['quorate certs rotate-ca', 'continue to the end'],
    ['quorate certs rotate-ca --rollback', 'restore the old CAs'],
  ],
  takes: ['cluster', 'act'],
  options: [
    new Option('--until <stage>', 'stop after this stage').choices(['trust', 'reissue', 'distrust']),
    new Option('--rollback', 'restore the old CAs').conflicts(['until', 'restartWorkloads', 'selfSigned']),
    new Option('--self-signed', "replace a company's CA that spec.pki does not name with a self-signed one"),
    new Option('--restart-workloads', 'also restart your workloads that have loaded the old CAs'),
  ],
};

interface RotateFlags {
  readonly until?: RotationStage;
  readonly rollback?: boolean;
  readonly selfSigned?: boolean;
  readonly restartWorkloads?: boolean;
}

export function run(session: Session, { options }: Invocation<RotateFlags>): Promise<Result> {
  const { until, rollback, restartWorkloads, selfSigned } = options;
  return runRotation(session, {
    kind: 'authorities',
    direction: rollback ? 'rollback' : 'forward',
    until,
    selfSigned,
    ...(restartWorkloads ? { restartWorkloads: true } : {}),
  });
}
