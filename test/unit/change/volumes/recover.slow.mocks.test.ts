// A claim gets its newest data after moves, kills, deletions and restores.
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { moveDataBack, withVolumes } from '../../../../src/backup/objects/claims.ts';
import type { PlannedObject, Restore } from '../../../../src/backup/objects/planned.ts';
import { volumesIn } from '../../../../src/change/plan/affected-volumes.ts';
import type { Toolbox } from '../../../../src/change/plan/toolbox.ts';
import { blockDeletedVolumes } from '../../../../src/change/volumes/block-deleted.ts';
import { isOfMove, surveyCopies } from '../../../../src/change/volumes/copies.ts';
import { checkRestoredVolumes } from '../../../../src/change/volumes/guard-volumes.ts';
import { endAllMoves, endMoves } from '../../../../src/change/volumes/move/finish.ts';
import { readMoves } from '../../../../src/change/volumes/move/record.ts';
import { recoverVolumes } from '../../../../src/change/volumes/recover.ts';
import { purgeAll, selectKept } from '../../../../src/cli/operations/kept-volumes.ts';
import { connectKube } from '../../../../src/cluster/kube/connect.ts';
import { lostVolumes } from '../../../../src/diagnosis/gather/volumes.ts';
import { KEPT_DIR_NAME, LOCAL_VOLUMES_DIR } from '../../../../src/node/paths.ts';
import { canChroot } from '../../../helpers/machines/chroot-machine.ts';
import { STAGES, VOLUME, VolumeNodes } from './volume-nodes.ts';

vi.mock('../../../../src/cluster/kube/connect.ts');

const STORE = `${LOCAL_VOLUMES_DIR}/${KEPT_DIR_NAME}`;

function start(...args: ConstructorParameters<typeof VolumeNodes>): VolumeNodes {
  const nodes = new VolumeNodes(...args);
  vi.mocked(connectKube).mockResolvedValue(nodes.kube);
  onTestFinished(() => nodes.remove());
  return nodes;
}

/** The part of `quorate restore` that follows the start of the API. Returns what it calls lost or orphaned. */
async function restore({ ctx, fleet, tools, observed }: VolumeNodes, rewind: () => void): Promise<readonly string[]> {
  rewind();
  const [step] = checkRestoredVolumes('').plan(fleet.spec, observed);
  return volumesIn([await step?.run(ctx, tools as unknown as Toolbox)]).map(({ claim, data }) => `${claim} ${data}`);
}

/** `quorate backup restore` of the claim as it is now. The function returns the claim's plan. */
function backUpClaim(nodes: VolumeNodes): () => Promise<PlannedObject | undefined> {
  const { ctx, fleet, kube, api } = nodes;
  const saved = ['PersistentVolumeClaim', 'PersistentVolume'].map((kind) => {
    const [object] = structuredClone(api.objects.ofKind(kind));
    const id = `${kind.toLowerCase()}s`;
    return { served: { id, plural: id, apiVersion: 'v1' }, action: 'create', object, body: object };
  });
  return async () => {
    const context = { fleet, kube } as Restore;
    const [claim, volume] = await withVolumes(ctx, context, saved as unknown as PlannedObject[]);
    if (volume !== undefined) await moveDataBack(ctx, context, volume);
    for (const one of volume === undefined ? [] : [volume, claim]) api.objects.add(structuredClone(one?.body ?? {}));
    return claim;
  };
}

async function recover({ ctx, tools }: VolumeNodes): Promise<readonly string[]> {
  await endAllMoves(ctx, tools);
  return (await recoverVolumes(ctx, tools)).volumes.map(({ result }) => result);
}

const uncordon = ({ ctx, tools }: VolumeNodes, name: string) => endMoves(ctx, tools, name, 'discard');
const status = async ({ ctx, fleet, observed }: VolumeNodes) => JSON.stringify(await lostVolumes(ctx, fleet, observed));

async function expectInOrder(nodes: VolumeNodes, node?: string): Promise<void> {
  expect([nodes.pinnedTo, nodes.served]).toEqual([node ?? nodes.pinnedTo, nodes.rows]);
  const { copies } = await surveyCopies(nodes.ctx, nodes.fleet, { paths: [nodes.path] });
  expect(copies.filter(isOfMove)).toEqual([]);
  expect(copies.filter(({ movedTo }) => movedTo === undefined)).toHaveLength(1);
  expect(await readMoves(nodes.kube)).toEqual([]);
  expect(nodes.api.objects.ofKind('Pod').filter(({ spec }) => spec.nodeName !== nodes.pinnedTo)).toEqual([]);
}

describe.runIf(canChroot())('the newest copy', () => {
  it.each(STAGES)('is used after a kill at "%s" and a restore from before the move', async (stage) => {
    const nodes = start('hostPath');
    const before = nodes.backUp();
    await nodes.move('w2', stage);
    expect(await restore(nodes, before)).toEqual([]);
    await expectInOrder(nodes, STAGES.indexOf(stage) < STAGES.indexOf('placed') ? 'w1' : 'w2');
  });

  it.each(STAGES)('is used after a restore from "%s", when a later move was killed', async (stage) => {
    const nodes = start();
    await nodes.move('w2', stage);
    const during = nodes.backUp();
    await uncordon(nodes, 'w1');
    await nodes.move(nodes.pinnedTo === 'w1' ? 'w2' : 'w1', 'hidden');
    expect(await restore(nodes, during)).toEqual([]);
    await expectInOrder(nodes);
  });

  it.each(['hidden', 'placed', 'switched', 'done'] as const)(
    'returns with a claim that was deleted after a move got to "%s"',
    async (stage) => {
      const nodes = start();
      const restoreClaim = backUpClaim(nodes);
      await nodes.move('w2', stage);
      nodes.deleteClaim();
      expect(await restoreClaim()).toMatchObject({ data: 'survived' });
      await uncordon(nodes, 'w1');
      await expectInOrder(nodes, stage === 'hidden' ? 'w1' : 'w2');
    },
  );

  it.each([
    ['twice', 'w3'],
    ['away and back', 'w1'],
  ])('is found among kept ones after moving %s, whatever the clocks say', async (_how, last) => {
    const nodes = start();
    const before = nodes.backUp();
    nodes.node('w1').fake('date', 'echo 4000000000');
    await nodes.move('w2');
    nodes.node('w2').fake('date', 'echo 3000000000');
    await nodes.move(last);
    nodes.node(last).fake('date', 'echo 1000000000');
    nodes.deleteClaim();
    expect(await restore(nodes, before)).toEqual([]);
    await expectInOrder(nodes, last);
  });

  it.each(['/mnt/a b/pvc-1_shop_db', '/mnt/volumes/shop/db'])('is found at %s', async (path) => {
    const nodes = start('local', path);
    const before = nodes.backUp();
    await nodes.move('w2', 'switched', true);
    expect(await restore(nodes, before)).toEqual([]);
    await expectInOrder(nodes, 'w2');
  });

  it('is found when the node of the backup has left, and the new one is not in the backup', async () => {
    const nodes = start();
    const [before, restoreClaim] = [nodes.backUp(), backUpClaim(nodes)];
    await nodes.move('w2');
    nodes.spec.machines.shift();
    await restore(nodes, () => {
      before();
      nodes.api.objects.set('Node', []);
    });
    await expectInOrder(nodes, 'w2');
    nodes.deleteClaim();
    await restoreClaim();
    await expectInOrder(nodes, 'w2');
  });

  it.each(['hidden', 'switched', 'done'] as const)(
    'is neither gone nor replaced by an older one while the target of a move at "%s" is down',
    async (stage) => {
      const nodes = start();
      const before = nodes.backUp();
      await nodes.move('w2', stage, true);
      nodes.down.add('w2');
      expect(await restore(nodes, before)).not.toContain('shop/db lost');
      expect(nodes.served).toBeUndefined();
      const [warning] = nodes.ctx.events.filter(({ code }) => code === 'warning');
      for (const text of [JSON.stringify(warning), await status(nodes)]) {
        expect(text).toContain('may be on w2, which did not respond');
        expect(text).toContain('quorate volume recover');
        expect(text).not.toMatch(/is missing|delete/);
      }
      nodes.down.clear();
      expect(await status(nodes)).toContain('is not bound to its data');
      expect(await recover(nodes)).toEqual(['recovered']);
      await expectInOrder(nodes, stage === 'hidden' ? 'w1' : 'w2');
    },
  );

  it('keeps backup restore waiting while its node is down, and not while another is', async () => {
    const nodes = start();
    const restoreClaim = backUpClaim(nodes);
    await nodes.move('w2');
    nodes.deleteClaim();
    nodes.down.add('w2');
    await expect(restoreClaim()).rejects.toMatchObject({ code: 'MACHINE_UNREACHABLE' });
    nodes.down.clear();
    nodes.down.add('w1');
    await restoreClaim();
    expect([nodes.pinnedTo, nodes.served]).toEqual(['w2', nodes.rows]);
  });

  it('is gone with the node that has left, and the older one is only offered', async () => {
    const nodes = start('hostPath');
    const before = nodes.backUp();
    await nodes.move('w2', 'switched');
    nodes.spec.machines.splice(1, 1);
    expect(await restore(nodes, before)).toEqual(['shop/db lost']);
    const [{ found = [] } = {}] = await lostVolumes(nodes.ctx, nodes.fleet, nodes.observed);
    const [, command = ''] =
      /before its move to w2; to use that: quorate machine exec w1 -- (.*), then/.exec(found.join('\n')) ?? [];
    expect(nodes.served).toBeUndefined();
    nodes.sh('w1', command);
    await recover(nodes);
    expect(nodes.served).toBe(nodes.rows - 1);
  });

  it('is not guessed between two that older releases have set aside', async () => {
    const nodes = start();
    const before = nodes.backUp();
    await nodes.move('w2', 'switched', true);
    await nodes.move('w3', 'hidden', true);
    await restore(nodes, before);
    expect([nodes.served, await recover(nodes)]).toEqual([undefined, ['waiting']]);
    nodes.sh('w1', /quorate machine exec w1 -- (mv [^,]*)/.exec(await status(nodes))?.[1] ?? 'false');
    await recover(nodes);
    await expectInOrder(nodes, 'w2');
  });

  it('does not give way to a directory that the kubelet has created', async () => {
    const nodes = start('hostPath');
    await nodes.move('w2', 'hidden');
    nodes.sh('w1', 'rm "$1"; mkdir -m 755 "$1"', nodes.path);
    await uncordon(nodes, 'w1');
    expect(await recover(nodes)).toEqual(['waiting']);
    await expect(nodes.move('w2')).rejects.toThrow('cannot leave w1: its newest data may be');
    expect(nodes.node('w1').get(`${STORE}/leaving_${VOLUME}/${VOLUME}_shop_db/rows`)).toBe(String(nodes.rows));
  });

  it('stays with its node if all nodes mount its directory, or its node cannot be asked', async () => {
    const nodes = start();
    nodes.spec.machines.shift();
    expect(await recover(nodes)).toEqual([]);
    nodes.spec.machines.push({ name: 'w1', role: 'worker' });
    const shared = nodes.fleet.machine('w1');
    nodes.fleet.machine = (name) => ({ name, exec: shared.exec }) as typeof shared;
    expect([await recover(nodes), nodes.pinnedTo]).toEqual([[], 'w1']);
  });

  it('has its path blocked before the restored API starts', async () => {
    const nodes = start('hostPath');
    const before = nodes.backUp();
    nodes.deleteClaim();
    const [step] = blockDeletedVolumes(async () => new Set([VOLUME])).plan(nodes.fleet.spec, nodes.observed);
    await step?.run(nodes.ctx, nodes.tools as unknown as Toolbox);
    expect(() => nodes.sh('w1', 'mkdir -p "$1"', nodes.path)).toThrow();
    await restore(nodes, before);
    await expectInOrder(nodes, 'w1');
  });
});

describe.runIf(canChroot())('what a killed move leaves behind', () => {
  it('is listed, is not purged, and is not called missing with or without its record', async () => {
    const nodes = start();
    const before = nodes.backUp();
    await nodes.move('w2', 'hidden');
    expect(await status(nodes)).toMatch(/middle of its move.*quorate node uncordon w1/);
    const list = await selectKept(nodes.ctx, nodes.fleet, { namespace: 'shop' });
    expect(list.moving.map(({ claim, machine, state }) => [claim, machine, state])).toEqual([
      ['shop/db', 'w1', 'aside'],
      ['shop/db', 'w2', 'partial'],
    ]);
    expect((await purgeAll(nodes.ctx, nodes.fleet, list)).purged).toEqual([]);
    before();
    expect(await status(nodes)).toMatch(/quorate volume recover.*newest data is in \S+leaving_/);
    await recover(nodes);
    await expectInOrder(nodes, 'w1');
  });

  it.each([
    ['local', false],
    ['hostPath', true],
  ] as const)('blocks no move back and away again (%s, by an older release: %s)', async (type, isOld) => {
    const nodes = start(type);
    await nodes.move('w2', 'switched', isOld);
    await nodes.move('w1', 'done', isOld);
    await nodes.move('w2');
    await expectInOrder(nodes, 'w2');
  });

  it('blocks no uncordon after it has failed a move of an older release', async () => {
    const nodes = start('hostPath');
    await nodes.move('w2', 'switched', true);
    await nodes.move('w1', 'done', true);
    await expect(nodes.move('w2', 'hidden', true)).rejects.toThrow('exists, and so does');
    await uncordon(nodes, 'w1');
    await expectInOrder(nodes, 'w1');
  });

  it('blocks no uncordon after its claim is deleted', async () => {
    const nodes = start();
    await nodes.move('w2', 'switched');
    nodes.deleteClaim();
    await uncordon(nodes, 'w1');
    const { volumes, moving } = await selectKept(nodes.ctx, nodes.fleet, {});
    expect([moving, volumes.length, await readMoves(nodes.kube)]).toEqual([[], 2, []]);
  });

  it('is not put back for a record that has gone back in time', async () => {
    const nodes = start();
    await nodes.move('w2', 'hidden');
    const during = nodes.backUp();
    await uncordon(nodes, 'w1');
    await nodes.move('w2', 'switched', true);
    during();
    await uncordon(nodes, 'w1');
    await expectInOrder(nodes, 'w2');
  });

  it('is finished without its source once the copy is verified', async () => {
    const nodes = start();
    await nodes.move('w2', 'verified');
    nodes.down.add('w1');
    await recover(nodes);
    expect([nodes.pinnedTo, nodes.served]).toEqual(['w2', nodes.rows]);
    nodes.down.clear();
    expect(await recover(nodes)).toEqual(['cleared']);
    await expectInOrder(nodes, 'w2');
  });
});
