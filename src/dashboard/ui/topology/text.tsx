// SVG neither wraps nor cuts text, so it is measured and shortened here.
import { useMemo } from 'preact/hooks';
import type { ComponentState } from '../model/machines.ts';

let pen: CanvasRenderingContext2D | null | undefined;

function widthOf(text: string, font: string): number {
  pen ??= document.createElement('canvas').getContext('2d');
  if (!pen) return text.length * 7;
  pen.font = font;
  return pen.measureText(text).width;
}

/** Shortened with … if it is wider than `room` pixels. */
export function fitText(text: string, room: number, font: string): string {
  if (widthOf(text, font) <= room) return text;
  let [low, high] = [0, text.length];
  while (low < high) {
    const middle = Math.ceil((low + high) / 2);
    if (widthOf(`${text.slice(0, middle)}…`, font) <= room) low = middle;
    else high = middle - 1;
  }
  return `${text.slice(0, low)}…`;
}

/** The fonts of styles/topology.css. */
const FAMILY = '-apple-system, "Segoe UI", Roboto, "Helvetica Neue", Arial, sans-serif';
const FONTS = { name: `600 14px ${FAMILY}`, part: `13px ${FAMILY}`, word: `12px ${FAMILY}` } as const;

export interface LabelProps {
  readonly x: number;
  readonly y: number;
  /** The available width in pixels. */
  readonly room: number;
  readonly kind: keyof typeof FONTS;
  readonly class?: string;
  readonly end?: boolean;
  readonly children: string;
}

/** A shortened label. The machine's tooltip and the table show the full text. */
export function Label({ x, y, room, kind, class: more = '', end = false, children }: LabelProps) {
  const text = useMemo(() => fitText(children, room, FONTS[kind]), [children, room, kind]);
  return (
    <text x={x} y={y} class={`t-${kind} ${more}${end ? ' end' : ''}`}>
      {text}
    </text>
  );
}

export function wordWidth(text: string): number {
  return widthOf(text, FONTS.word);
}

/** Shapes can be told apart without colours. */
export function StatusIcon({
  x,
  y,
  state,
}: {
  readonly x: number;
  readonly y: number;
  readonly state: ComponentState;
}) {
  if (state === 'active') return <circle class="sign active" cx={x} cy={y} r="4.5" />;
  if (state === 'standby') return <circle class="sign standby" cx={x} cy={y} r="3.75" />;
  if (state === 'off') return <path class="sign off" d={`M${x - 4} ${y - 4}l8 8m0-8l-8 8`} />;
  return <path class="sign unknown" d={`M${x - 4.5} ${y}h9`} />;
}
