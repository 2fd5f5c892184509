import { chooseContext, contextNames } from '../../cluster/kube/kubeconfig/parse.ts';
import { silentContext } from '../../core/context.ts';
import { timeoutSignal } from '../../core/time/time-factor.ts';
import type { Candidate } from '../completion/candidates.ts';
import { userClient } from './user-client.ts';
import { type ContextFlags, kubeconfigPaths, readKubeconfigs } from './user-context.ts';

const TIMEOUT_MS = 3000;

export async function userCandidates(wants: 'contexts' | 'namespaces', flags: ContextFlags): Promise<Candidate[]> {
  const files = await readKubeconfigs(kubeconfigPaths(flags, process.env));
  if (wants === 'contexts') return contextNames(files).map((word) => ({ word, help: '' }));
  const ctx = { ...silentContext(), signal: timeoutSignal(TIMEOUT_MS) };
  const kube = await (await userClient(ctx, chooseContext(files, flags.context), { env: process.env })).connect();
  return (await kube.list('Namespace')).items.map(({ metadata }) => ({ word: metadata?.name ?? '', help: '' }));
}
