import { useMemo } from 'preact/hooks';
import type { ClusterState } from '../../monitor/picture.ts';
import { controlPlaneModels, downLabel, workersOf } from '../model/machines.ts';
import { useWidth } from '../parts/hooks.ts';
import { Diagram } from './diagram.tsx';
import { Workers } from './workers.tsx';

/** The machines as a drawing and as a table. */
export function Topology({ picture }: { readonly picture: ClusterState }) {
  const [ref, width] = useWidth();
  const { status, unlisted } = picture;
  const workers = useMemo(() => workersOf(status, unlisted), [status, unlisted]);
  return (
    <section aria-labelledby="topology">
      <h2 id="topology">Topology</h2>
      <div ref={ref} class="drawing">
        {width > 0 && <Diagram picture={picture} width={width} />}
      </div>
      <Workers workers={workers} />
      <details>
        <summary>The control plane as a table</summary>
        <PlaneTable status={status} />
      </details>
    </section>
  );
}

/** For screen readers, and for copying. */
function PlaneTable({ status }: { readonly status: ClusterState['status'] }) {
  const planes = [...controlPlaneModels(status, 'control-plane'), ...controlPlaneModels(status, 'etcd')];
  const holders = status.endpoint.vipHolders;
  return (
    <div class="scroll">
      <table>
        <thead>
          <tr>
            <th scope="col">Machine</th>
            <th scope="col">Zone</th>
            <th scope="col">State</th>
            <th scope="col">Components</th>
          </tr>
        </thead>
        <tbody>
          {planes.map(({ name, zone, address, parts }) => (
            <tr key={name}>
              <th scope="row" dir="auto">
                {name}
              </th>
              <td>{zone || '-'}</td>
              <td>
                {downLabel(status.machines.find((machine) => machine.name === name) ?? { state: 'absent' }) ??
                  'running'}{' '}
                at {address}
                {holders.includes(name) && ', holds the virtual IP'}
              </td>
              <td>{parts.map((part) => `${part.name}: ${part.word}`).join(', ')}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
