// On which hosts the AppArmor profile is loaded, with a made-up kernel in a mount namespace.
import { execa } from 'execa';
import { describe, expect, it } from 'vitest';
import { shellQuote } from '../../../../src/core/text.ts';
import { profileScript } from '../../../../src/node/containerd/apparmor.ts';

const UBUNTU = { kernel: '7.0.0-14-generic', restricts: '1', hasAppArmor: true, parserStatus: 0 };

/** What the parser is asked to do, and the exit status of each verb. */
async function onHost(differences: Partial<typeof UBUNTU>, ...verbs: readonly string[]): Promise<string> {
  const { kernel, restricts, hasAppArmor, parserStatus } = { ...UBUNTU, ...differences };
  const setup = `set -e
for path in /run /sys /proc/sys/kernel; do mount -t tmpfs tmpfs $path; done
${hasAppArmor ? 'mkdir -p /sys/kernel/security/apparmor' : ''}
${restricts && `echo ${restricts} > /proc/sys/kernel/apparmor_restrict_unprivileged_unconfined`}
echo 'echo ${kernel}' > /run/uname; echo 'echo "$2"; exit ${parserStatus}' > /run/apparmor_parser
chmod +x /run/*; PATH=/run:$PATH; set +e
`;
  const runs = verbs.map((verb) => `sh -c ${shellQuote(profileScript())} profile ${verb}; echo $?\n`);
  const { stdout } = await execa('unshare', ['--map-root-user', '--mount', 'sh', '-c', setup + runs.join('')]);
  return stdout.replaceAll('\n', ' ');
}

const canRun = await onHost({}).then(
  () => true,
  () => false,
);

describe.runIf(canRun)("quorate's AppArmor profile", () => {
  it.each(['7.0.0-14-generic', '6.17.0-5-aws'])('is loaded on Linux %s, and unloaded once', async (kernel) => {
    expect(await onHost({ kernel }, 'load', 'unload', 'unload')).toBe('--replace 0 --remove 0 0');
  });

  it.each([{ kernel: '6.8.0-60-generic' }, { restricts: '0' }, { restricts: '' }, { hasAppArmor: false }])(
    "leaves containerd's alone with %j",
    async (host) => expect(await onHost(host, 'load', 'unload')).toBe('0 0'),
  );

  it('fails its unit if the kernel refuses it', async () => {
    expect(await onHost({ parserStatus: 1 }, 'load', 'unload')).toBe('--replace 1 0');
  });
});
