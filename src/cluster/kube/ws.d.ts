// The part of ws that exec.ts uses. The package has no types.
declare module 'ws' {
  import { EventEmitter } from 'node:events';
  import type { RequestOptions } from 'node:https';

  export class WebSocket extends EventEmitter {
    constructor(url: string, protocols: readonly string[], options: RequestOptions);
    readonly protocol: string;
    send(data: Buffer): void;
    ping(): void;
    close(): void;
    terminate(): void;
  }
}
