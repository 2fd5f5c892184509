import { expect, it, onTestFinished } from 'vitest';
import { deleteAddons } from '../../../../src/cluster/addons/delete-addons.ts';
import { MANAGED_BY } from '../../../../src/cluster/kube/addons.ts';
import { startObjectApi } from '../../../helpers/api/object-api.ts';
import { recordingContext } from '../../../helpers/context.ts';

it('deletes only the named objects, and accepts one that is already gone', async () => {
  const ctx = recordingContext();
  const { kube, objects, close } = await startObjectApi(ctx);
  onTestFinished(close);
  for (const name of ['prometheus', 'copy'])
    objects.set(`configmaps/monitoring/${name}`, { kind: 'ConfigMap', metadata: { name, labels: MANAGED_BY } });

  await deleteAddons(ctx, kube, ['Secret/monitoring/gone', 'ConfigMap/monitoring/prometheus']);

  expect([...objects.keys()]).toEqual(['configmaps/monitoring/copy']);
});
