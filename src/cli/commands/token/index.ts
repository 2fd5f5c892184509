import type { CommandGroup } from '../../command.ts';

export const token: CommandGroup = {
  name: 'token',
  summary: 'manage bootstrap tokens, for machines that you join by hand',
  description:
    'Manages kubeadm-compatible bootstrap tokens. You need them only for machines that you join by hand: quorate up gives its nodes certificates.',
  examples: [
    ['quorate token create --print-join-command', 'the command to run on the new machine'],
    ['quorate token list', ''],
  ],
  commands: [
    { name: 'create', summary: 'create a token and print it once', load: () => import('./create.ts') },
    { name: 'list', alias: 'ls', summary: 'list tokens, without their secrets', load: () => import('./list.ts') },
    { name: 'revoke', summary: 'delete tokens', load: () => import('./revoke.ts') },
  ],
};
