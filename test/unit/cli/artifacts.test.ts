import { describe, expect, it } from 'vitest';
import { cli } from './harness.ts';

const namesIn = (stdout: string) =>
  (JSON.parse(stdout) as { artifacts: readonly { artifact: { name: string } }[] }).artifacts.map(
    ({ artifact }) => artifact.name,
  );

describe('quorate artifacts', () => {
  it('lists the named artifacts, whatever their purpose', async () => {
    const { stdout } = await cli(['artifacts', 'list', 'agnhost', 'prometheus', 'kubelet', '-o', 'json']);
    expect(namesIn(stdout)).toEqual(['kubelet', 'prometheus', 'agnhost']);
  });

  it('without a name lists what the cluster needs, and nothing for monitoring or tests', async () => {
    const names = namesIn((await cli(['artifacts', 'list', '-o', 'json'])).stdout);
    expect(names).toContain('kubelet');
    expect(names).not.toContain('prometheus');
    expect(names).not.toContain('agnhost');
  });

  it('refuses an unknown name and suggests one', async () => {
    const { exitCode, stderr } = await cli(['artifacts', 'pull', 'kublet']);
    expect(exitCode).toBe(2);
    expect(stderr).toContain('there is no artifact "kublet"');
    expect(stderr).toContain('did you mean kubelet?');
  });
});
