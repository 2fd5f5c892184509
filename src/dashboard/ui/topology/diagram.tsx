import type { ClusterState } from '../../monitor/picture.ts';
import type { ComponentModel } from '../model/machines.ts';
import {
  type BalancersLayout,
  type Box,
  type ControlPlaneLayout,
  type DiagramLayout,
  type DiagramLink,
  HEADER_HEIGHT,
  layOutDiagram,
  PADDING,
  type RowsLayout,
} from './layout.ts';
import { Label, StatusIcon, wordWidth } from './text.tsx';

/** Clients, load balancer, and control planes with their etcd members. */
export function Diagram({ picture, width }: { readonly picture: ClusterState; readonly width: number }) {
  const scene = layOutDiagram(picture, width);
  return (
    <svg class="diagram" width={width} height={scene.height} role="img" aria-labelledby="diagram-title diagram-desc">
      <title id="diagram-title">Topology of {picture.status.cluster}</title>
      <desc id="diagram-desc">The table below has the same information as text.</desc>
      <Clients width={width} />
      <Balancers placed={scene.balancers} picture={picture} />
      <Rows rows={scene.controlPlanes} />
      {scene.etcd !== undefined && <Rows rows={scene.etcd} />}
    </svg>
  );
}

function Clients({ width }: Pick<DiagramLayout, 'width'>) {
  const middle = width / 2;
  return (
    <g class="clients">
      <text class="t-word note middle" x={middle} y="16">
        kubectl, kubelets and every other client
      </text>
      <path class="link" d={`M${middle} 24v18`} />
      <path class="arrow" d={`M${middle - 4} 36l4 6l4 -6`} />
    </g>
  );
}

function Balancers({ placed, picture }: { readonly placed: BalancersLayout; readonly picture: ClusterState }) {
  const { endpoint } = picture.status;
  const { x, y, width, height, places } = placed;
  const address = endpoint.url.replace('https://', '');
  const kind = places.length === 0 ? 'Load balancer outside the cluster' : 'Load balancer';
  const word = endpoint.ready ? 'reachable' : 'unreachable';
  const wordRoom = wordWidth(word);
  return (
    <g class={endpoint.ready ? 'balancers' : 'balancers down'}>
      <title>{`${kind}, ${address}: ${endpoint.detail ?? word}`}</title>
      <rect class="frame" x={x + 0.5} y={y + 0.5} width={width - 1} height={height - 1} rx="6" />
      <Label x={x + PADDING + 2} y={y + 25} room={width - wordRoom - 5 * PADDING} kind="name">
        {width < 480 ? address : `${kind}  ${address}`}
      </Label>
      <StatusIcon x={x + width - PADDING - wordRoom - 14} y={y + 21} state={endpoint.ready ? 'active' : 'off'} />
      <Label x={x + width - PADDING - 2} y={y + 25} room={wordRoom + 1} kind="word" class="state" end>
        {word}
      </Label>
      {places.map((place) => (
        <BalancerPlace key={place.balancer.name} {...place} />
      ))}
    </g>
  );
}

function BalancerPlace({ balancer, x, y, width, height }: BalancersLayout['places'][number]) {
  const { name, isDown, holdsAddress } = balancer;
  const word = isDown ? 'down' : holdsAddress ? 'virtual IP' : 'standby';
  const middle = y + height / 2;
  return (
    <g class={`place${isDown ? ' down' : holdsAddress ? ' holder' : ''}`}>
      <title>{`${name}: ${word}`}</title>
      <rect class="cell" x={x + 0.5} y={y + 0.5} width={width - 1} height={height - 1} rx="4" />
      <StatusIcon x={x + 12} y={middle} state={isDown ? 'off' : holdsAddress ? 'active' : 'standby'} />
      <Label x={x + 24} y={middle + 4.5} room={width - wordWidth(word) - 40} kind="part">
        {name}
      </Label>
      <Label x={x + width - 10} y={middle + 4.5} room={width} kind="word" class="state" end>
        {word}
      </Label>
    </g>
  );
}

function Rows({ rows }: { readonly rows: RowsLayout }) {
  return (
    <g>
      {rows.zones.map(({ name, x, y, width, height }) => (
        <g key={`${name} ${y} ${x}`}>
          <rect class="zone" x={x} y={y} width={width} height={height} rx="10" />
          <Label
            x={x + PADDING + 2}
            y={y + 16}
            room={(rows.planes[0]?.width ?? 0) / 2 - PADDING}
            kind="word"
            class="note"
          >
            {name === '' ? 'no zone' : `zone ${name}`}
          </Label>
        </g>
      ))}
      <Lines class="link" links={rows.links} />
      <Lines class="raft" links={rows.raft} />
      {rows.planes.map((placed) => (
        <ControlPlaneBox key={placed.plane.name} {...placed} />
      ))}
    </g>
  );
}

function Lines({ links, class: kind }: { readonly links: readonly DiagramLink[]; readonly class: string }) {
  const path = (isBroken: boolean) =>
    links
      .filter((link) => link.isBroken === isBroken)
      .map(({ from, to }) => `M${from.join(' ')}L${to.join(' ')}`)
      .join('');
  return (
    <>
      <path class={kind} d={path(false)} />
      <path class={`${kind} broken`} d={path(true)} />
    </>
  );
}

export function ControlPlaneBox({ plane, x, y, width, height, parts }: ControlPlaneLayout) {
  const note = plane.down ?? plane.address;
  const noteRoom = Math.min(wordWidth(note), width / 2);
  const said = parts.map(({ part }) => `${part.name}: ${part.word}`).join('\n');
  return (
    <g class={plane.down === undefined ? 'plane' : 'plane down'}>
      <title>{`${plane.name}, ${note}\n${said}`}</title>
      <rect class="frame" x={x + 0.5} y={y + 0.5} width={width - 1} height={height - 1} rx="6" />
      <Label x={x + PADDING + 2} y={y + 25} room={width - noteRoom - 3 * PADDING - 4} kind="name">
        {plane.name}
      </Label>
      <Label x={x + width - PADDING - 2} y={y + 25} room={noteRoom + 1} kind="word" class="note" end>
        {note}
      </Label>
      <path class="rule" d={`M${x + PADDING} ${y + HEADER_HEIGHT - 4.5}h${width - 2 * PADDING}`} />
      {parts.map(({ part, ...box }) => (
        <PartRow key={part.name} part={part} box={box} />
      ))}
    </g>
  );
}

const KINDS: Partial<Record<ComponentModel['name'], string>> = { etcd: ' member', 'API server': ' api' };

function PartRow({ part, box: { x, y, width, height } }: { readonly part: ComponentModel; readonly box: Box }) {
  const middle = y + height / 2;
  const word = wordWidth(part.word);
  return (
    <g class={`part ${part.state}${KINDS[part.name] ?? ''}`}>
      {part.name === 'etcd' && (
        <rect class="cell" x={x + 0.5} y={y + 2.5} width={width - 1} height={height - 5} rx="4" />
      )}
      <StatusIcon x={x + 10} y={middle} state={part.state} />
      <Label x={x + 22} y={middle + 4.5} room={width - word - 36} kind="part">
        {part.name}
      </Label>
      <Label x={x + width - 8} y={middle + 4.5} room={word + 1} kind="word" class="state" end>
        {part.word}
      </Label>
    </g>
  );
}
