// Cuts a stream of JSON values into the items of their lists, so that a large list is never in memory as a whole.
import { FILE_LIMITS, MAX_DEPTH, RefusedFile, requireSize, TOO_DEEP } from '../../core/files/limits.ts';

/** `item`: an element of a top-level array or of `items`. `value`: a top-level value, without those elements. */
export interface Piece {
  readonly type: 'item' | 'value';
  readonly text: string;
  /** For an item: the text of its list so far, which may name the kind. */
  readonly before: string;
}

const [QUOTE, BACKSLASH, NEWLINE, SPACE] = [0x22, 0x5c, 0x0a, 0x20];
const [OPEN_OBJECT, CLOSE_OBJECT, OPEN_ARRAY, CLOSE_ARRAY] = [0x7b, 0x7d, 0x5b, 0x5d];
/** `kubectl cluster-info dump` puts the logs of containers between its lists. */
export const [LOG_START, LOG_END] = ['==== START logs for', '==== END logs for'] as const;

export class JsonStream {
  #depth = 0;
  /** The depth of the array whose elements are items, or 0. */
  #listDepth = 0;
  #isInString = false;
  #isEscaped = false;
  #isInLog = false;
  /** Text between values: the current line. */
  #line: string | undefined;
  #value = '';
  #parts: Buffer[] = [];
  #size = 0;
  readonly #onLine: (line: string) => void;

  /** `onLine` gets each line outside values and logs. */
  constructor(onLine: (line: string) => void) {
    this.#onLine = onLine;
  }

  *push(chunk: Buffer): Generator<Piece> {
    for (let at = 0; at < chunk.length;) {
      if (this.#depth === 0) at = this.#skipText(chunk, at);
      if (at === chunk.length) return;
      const bracket = this.#nextBracket(chunk, at);
      this.#keep(chunk.subarray(at, bracket + 1));
      at = bracket + 1;
      if (bracket === chunk.length) return;
      const piece = this.#atBracket(chunk[bracket] ?? 0);
      if (piece !== undefined) yield piece;
    }
  }

  /** Throws if a value is open. */
  end(): void {
    if (this.#depth > 0) throw new Error('the JSON ends early: the file is truncated');
    if (this.#line !== undefined) this.#endLine(this.#line);
  }

  #keep(part: Buffer): void {
    this.#size += part.length;
    requireSize(this.#size + this.#value.length, FILE_LIMITS.jsonValue);
    this.#parts.push(part);
  }

  #take(): string {
    const text = (this.#parts.length === 1 ? (this.#parts[0] as Buffer) : Buffer.concat(this.#parts)).toString();
    [this.#parts, this.#size] = [[], 0];
    return text;
  }

  /** The next bracket of a value, its list or an item. Those inside an item only change the depth. */
  #nextBracket(chunk: Buffer, from: number): number {
    const outer = Math.max(1, this.#listDepth);
    let [depth, isInString, at] = [this.#depth, this.#isInString, from + Number(this.#isEscaped)];
    for (; at < chunk.length; at++) {
      const byte = chunk[at];
      if (byte === SPACE) continue;
      if (byte === QUOTE) isInString = !isInString;
      else if (isInString) at += Number(byte === BACKSLASH);
      else if (byte === OPEN_OBJECT || byte === OPEN_ARRAY) {
        if (++depth <= outer + 1) break;
        if (depth > MAX_DEPTH) throw new RefusedFile(TOO_DEEP);
      } else if ((byte === CLOSE_OBJECT || byte === CLOSE_ARRAY) && --depth <= outer) break;
    }
    [this.#depth, this.#isInString, this.#isEscaped] = [depth, isInString, at > chunk.length];
    return Math.min(at, chunk.length);
  }

  #atBracket(byte: number): Piece | undefined {
    const [depth, text] = [this.#depth, this.#take()];
    const opens = byte === OPEN_OBJECT || byte === OPEN_ARRAY;
    if (this.#listDepth > 0 && depth >= this.#listDepth) {
      if (!opens) return { type: 'item', text, before: this.#value };
      this.#keep(Buffer.of(byte));
      return undefined;
    }
    this.#value += this.#listDepth > 0 ? ']' : text;
    const isList = byte === OPEN_ARRAY && (depth === 1 || /"items"\s*:\s*\[$/.test(text.slice(-64)));
    this.#listDepth = isList ? depth : 0;
    if (depth > 0) return undefined;
    const value = this.#value;
    this.#value = '';
    return { type: 'value', text: value, before: '' };
  }

  /** Up to the start of the next value. */
  #skipText(chunk: Buffer, from: number): number {
    for (let at = from; at < chunk.length;) {
      const byte = chunk[at] ?? 0;
      if (this.#line === undefined && byte <= SPACE) at++;
      else if (this.#line === undefined && !this.#isInLog && (byte === OPEN_OBJECT || byte === OPEN_ARRAY)) return at;
      else {
        const end = chunk.indexOf(NEWLINE, at);
        const line = (this.#line?.slice(-4096) ?? '') + chunk.toString('latin1', at, end === -1 ? undefined : end);
        this.#line = end === -1 ? line : undefined;
        if (end === -1) break;
        this.#endLine(line);
        at = end + 1;
      }
    }
    return chunk.length;
  }

  #endLine(line: string): void {
    // A log may lack its last line break.
    if (this.#isInLog) this.#isInLog = !line.includes(LOG_END);
    else if (line.startsWith(LOG_START)) this.#isInLog = true;
    else this.#onLine(line);
  }
}
