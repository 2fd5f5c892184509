// Positions of everything in the topology, for a width in pixels. It is never scaled, so that text stays readable.

import type { ClusterState } from '../../monitor/picture.ts';
import {
  type Balancer,
  balancersOf,
  type ComponentModel,
  type ControlPlaneModel,
  controlPlaneModels,
} from '../model/machines.ts';

export interface Box {
  readonly x: number;
  readonly y: number;
  readonly width: number;
  readonly height: number;
}

/** A line in the diagram, drawn as broken if either end is down. */
export interface DiagramLink {
  readonly from: readonly [x: number, y: number];
  readonly to: readonly [x: number, y: number];
  readonly isBroken: boolean;
}

export interface ControlPlaneLayout extends Box {
  readonly plane: ControlPlaneModel;
  readonly parts: readonly (Box & { readonly part: ComponentModel })[];
}

export interface RowsLayout {
  readonly planes: readonly ControlPlaneLayout[];
  /** Frames around adjacent machines of the same zone. */
  readonly zones: readonly (Box & { readonly name: string })[];
  /** Lines from the box above to each machine. */
  readonly links: readonly DiagramLink[];
  /** Between etcd members. */
  readonly raft: readonly DiagramLink[];
  readonly bottom: number;
}

/** Height of the heading of a machine. */
export const HEADER_HEIGHT = 40;
export const COMPONENT_HEIGHT = 28;
/** Between a frame and its content. */
export const PADDING = 10;
const MIN_COLUMN = 190;
const MAX_COLUMN = 420;
/** Space above a row for lines, and for names of zones. */
const DROP = 26;
const ZONE_HEAD = 24;

interface Grid {
  readonly perRow: number;
  readonly column: number;
  readonly gap: number;
  readonly left: number;
  readonly rowHeight: number;
  readonly pitch: number;
  readonly top: number;
  readonly hasZones: boolean;
}

/** Places the machines below `top`, in rows of equal height. */
export function layOutControlPlanes(planes: readonly ControlPlaneModel[], width: number, top: number): RowsLayout {
  const grid = gridOf(planes, width, top);
  const placed = planes.map((plane, index) => placePlane(plane, index, grid));
  const last = placed.at(-1);
  return {
    planes: placed,
    zones: grid.hasZones ? zonesOf(placed, grid) : [],
    links: linksTo(placed, grid, top),
    raft: grid.perRow === 1 ? [] : raftOf(placed),
    bottom: last === undefined ? top : last.y + last.height + (grid.hasZones ? PADDING : 0),
  };
}

function gridOf(planes: readonly ControlPlaneModel[], width: number, top: number): Grid {
  const hasZones = planes.some(({ zone }) => zone !== '');
  const gap = hasZones ? 28 : 16;
  const margin = hasZones ? PADDING : 0;
  const fits = (room: number) => Math.max(1, Math.floor((room + gap) / (MIN_COLUMN + gap)));
  const rows = Math.ceil(planes.length / fits(width - 2 * margin));
  const perRow = Math.ceil(planes.length / rows);
  // Leave room for the line that leads to the second row.
  const gutter = rows > 1 ? 18 : 0;
  const room = width - gutter - 2 * margin;
  const column = Math.min(MAX_COLUMN, (room - (perRow - 1) * gap) / perRow);
  const used = perRow * column + (perRow - 1) * gap;
  const rowHeight = HEADER_HEIGHT + (planes[0]?.parts.length ?? 0) * COMPONENT_HEIGHT + PADDING;
  const zoneHead = hasZones ? ZONE_HEAD : 0;
  return {
    perRow,
    column,
    gap,
    left: gutter + margin + (room - used) / 2,
    rowHeight,
    pitch: rowHeight + zoneHead + (perRow === 1 ? 12 : DROP) + (hasZones ? PADDING : 0),
    top: top + DROP + zoneHead,
    hasZones,
  };
}

function placePlane(plane: ControlPlaneModel, index: number, grid: Grid): ControlPlaneLayout {
  const x = grid.left + (index % grid.perRow) * (grid.column + grid.gap);
  const y = grid.top + Math.floor(index / grid.perRow) * grid.pitch;
  const parts = plane.parts.map((part, at) => ({
    part,
    x: x + PADDING,
    y: y + HEADER_HEIGHT + at * COMPONENT_HEIGHT,
    width: grid.column - 2 * PADDING,
    height: COMPONENT_HEIGHT,
  }));
  return { plane, x, y, width: grid.column, height: grid.rowHeight, parts };
}

function zonesOf(placed: readonly ControlPlaneLayout[], grid: Grid): (Box & { name: string })[] {
  const zones: (Box & { name: string })[] = [];
  for (const { plane, x, y, width, height } of placed) {
    const last = zones.at(-1);
    const box = {
      name: plane.zone,
      x: x - PADDING,
      y: y - ZONE_HEAD,
      width: width + 2 * PADDING,
      height: height + ZONE_HEAD + PADDING,
    };
    if (last?.name === plane.zone && last.y === box.y)
      zones.splice(-1, 1, { ...last, width: box.x + box.width - last.x });
    else zones.push(box);
  }
  return grid.hasZones ? zones : [];
}

function linksTo(placed: readonly ControlPlaneLayout[], grid: Grid, top: number): DiagramLink[] {
  const spine = 6;
  return placed.flatMap(({ plane, x, y, width }, index): DiagramLink[] => {
    const isBroken = plane.down !== undefined || plane.parts[0]?.state === 'off';
    const middle = x + width / 2;
    const row = Math.floor(index / grid.perRow);
    if (grid.perRow === 1 && placed.length > 1) {
      const turn = y + HEADER_HEIGHT / 2;
      const above = index === 0 ? top : grid.top + (index - 1) * grid.pitch + HEADER_HEIGHT / 2;
      return [
        { from: [spine, above], to: [spine, turn], isBroken: false },
        { from: [spine, turn], to: [x, turn], isBroken },
      ];
    }
    if (row === 0) return [{ from: [middle, top], to: [middle, y], isBroken }];
    const bus = y - (grid.hasZones ? ZONE_HEAD : 0) - DROP / 2;
    const isFirst = index % grid.perRow === 0;
    return [
      ...(isFirst ? [{ from: [spine, top] as const, to: [spine, bus] as const, isBroken: false }] : []),
      { from: [isFirst ? spine : middle - grid.column - grid.gap, bus], to: [middle, bus], isBroken: false },
      { from: [middle, bus], to: [middle, y], isBroken },
    ];
  });
}

function raftOf(placed: readonly ControlPlaneLayout[]): DiagramLink[] {
  const members = placed.flatMap(({ parts }) => parts.filter(({ part }) => part.name === 'etcd'));
  return members.slice(1).flatMap((member, index): DiagramLink[] => {
    const before = members[index];
    if (before === undefined || before.y !== member.y) return [];
    const y = member.y + member.height / 2;
    const isBroken = before.part.state === 'off' || member.part.state === 'off';
    return [{ from: [before.x + before.width, y], to: [member.x, y], isBroken }];
  });
}

/** As wide as the diagram, with a slot for each load balancer machine. */
export interface BalancersLayout extends Box {
  readonly places: readonly (Box & { readonly balancer: Balancer })[];
}

export interface DiagramLayout {
  readonly width: number;
  readonly height: number;
  readonly balancers: BalancersLayout;
  readonly controlPlanes: RowsLayout;
  /** Machines of external etcd. */
  readonly etcd?: RowsLayout;
}

/** Height of the clients above the load balancer. */
const CLIENTS = 44;
/** Wide enough for a name and a state. */
const MIN_PLACE = 150;

export function layOutDiagram(picture: ClusterState, width: number): DiagramLayout {
  const planes = controlPlaneModels(picture.status, 'control-plane');
  const members = controlPlaneModels(picture.status, 'etcd');
  // Columns do not depend on the height at which they start.
  const balancers = placeBalancers(balancersOf(picture), layOutControlPlanes(planes, width, 0), width);
  const controlPlanes = layOutControlPlanes(planes, width, balancers.y + balancers.height);
  const etcd = members.length === 0 ? undefined : layOutControlPlanes(members, width, controlPlanes.bottom);
  return {
    width,
    height: Math.ceil((etcd ?? controlPlanes).bottom) + 1,
    balancers,
    controlPlanes,
    etcd,
  };
}

/** If the control planes are also the load balancers, each slot is above its machine. */
function placeBalancers(balancers: readonly Balancer[], { planes }: RowsLayout, width: number): BalancersLayout {
  const columns = new Map(planes.map((plane) => [plane.plane.name, plane]));
  const rows = [...new Set(planes.map(({ y }) => y))];
  const isAligned =
    (planes.length === 1 || planes.length > rows.length) && balancers.every(({ name }) => columns.has(name));
  const perRow = Math.max(1, Math.min(balancers.length, Math.floor((width - PADDING) / (MIN_PLACE + PADDING))));
  const even = (width - PADDING) / perRow - PADDING;
  const places = balancers.map((balancer, index) => {
    const own = isAligned ? columns.get(balancer.name) : undefined;
    const row = own === undefined ? Math.floor(index / perRow) : rows.indexOf(own.y);
    return {
      balancer,
      x: own === undefined ? PADDING + (index % perRow) * (even + PADDING) : own.x + PADDING,
      y: CLIENTS + HEADER_HEIGHT + row * (COMPONENT_HEIGHT + 6),
      width: own === undefined ? even : own.width - 2 * PADDING,
      height: COMPONENT_HEIGHT,
    };
  });
  const bottom = Math.max(CLIENTS + HEADER_HEIGHT, ...places.map(({ y, height }) => y + height + PADDING));
  return { x: 0, y: CLIENTS, width, height: bottom - CLIENTS, places };
}
