import { beforeAll, describe, expect, it } from 'vitest';
import type { ClusterState } from '../../../../src/dashboard/monitor/picture.ts';
import { type Box, layOutControlPlanes, layOutDiagram } from '../../../../src/dashboard/ui/topology/layout.ts';
import { healthyModel, pictureOf } from '../../../helpers/dashboard/pictures.ts';

const SHAPES = [
  { controlPlanes: 1, zones: false },
  { controlPlanes: 3 },
  { controlPlanes: 5 },
  { controlPlanes: 7, zones: false },
  { controlPlanes: 3, etcdMachines: 5, loadBalancers: 2 },
] as const;

const overlap = (a: Box, b: Box) =>
  a.x < b.x + b.width && b.x < a.x + a.width && a.y < b.y + b.height && b.y < a.y + a.height;

describe('the topology', () => {
  const pictures: ClusterState[] = [];
  beforeAll(async () => {
    for (const shape of SHAPES) pictures.push(pictureOf(await healthyModel({ ...shape, workers: 0 })));
    // Five clusters' certificates.
  });

  it.each([300, 560, 960, 1240])('fits into %i pixels, and nothing covers anything else', (width) => {
    for (const picture of pictures) {
      const { controlPlanes, etcd, balancers, height } = layOutDiagram(picture, width);
      const boxes: Box[] = [balancers, ...controlPlanes.planes, ...(etcd?.planes ?? [])];
      for (const [index, box] of boxes.entries()) {
        expect(box.x).toBeGreaterThanOrEqual(0);
        expect(box.x + box.width).toBeLessThanOrEqual(width + 0.01);
        expect(box.y + box.height).toBeLessThanOrEqual(height);
        expect(boxes.slice(index + 1).filter((other) => overlap(box, other))).toEqual([]);
      }
      expect(balancers.places.filter((place) => place.x + place.width > width)).toEqual([]);
    }
  });

  it('breaks the lines to what is down', () => {
    const planes = ['cp1', 'cp2'].map((name) => ({ name, zone: '', address: '', parts: [] }));
    const [first, second] = planes;
    if (!first || !second) return;
    const { links } = layOutControlPlanes([{ ...first, down: 'switched off' }, second], 900, 0);
    expect(links.map(({ isBroken }) => isBroken)).toEqual([true, false]);
  });
});
