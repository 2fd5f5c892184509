// A probe's request, its response, and how the operation ended (history.ts).
import type { OperationName, OperationRecord } from '../history/history.ts';

export interface HttpRequest {
  readonly method: 'GET' | 'POST' | 'PATCH' | 'DELETE';
  readonly path: string;
  readonly contentType?: string;
  readonly body?: string;
  /** Default application/json. Over HTTP/2 only. */
  readonly accept?: string;
}

/** The complete response, or none. `wasSent`: a server may have read the request. */
export type Reply =
  | { readonly kind: 'answer'; readonly status: number; readonly body: string }
  | { readonly kind: 'none'; readonly wasSent: boolean; readonly error: string };

export interface Client {
  /** Never throws, and replies within `deadlineMs`. */
  ask(question: HttpRequest, deadlineMs: number): Promise<Reply>;
  /** Closes all connections at once; pending requests get no response. */
  close(): void;
}

export const notSent = (error: string): Reply => ({ kind: 'none', wasSent: false, error });

/** The system's code where there is one, so that equal failures have equal texts. */
export function failureText(error: Error & { readonly code?: unknown; readonly syscall?: unknown }): string {
  const { code, syscall } = error;
  if (typeof code !== 'string') return error.message;
  return typeof syscall === 'string' ? `${syscall} ${code}` : code;
}

export const OPERATION_DEADLINE_MS = 1_000;

export interface Operation {
  readonly name: OperationName;
  readonly key?: string;
  /** Set for write and add operations. */
  readonly value?: string;
  readonly question: HttpRequest;
  /** Parses a successful response. Throws if it is invalid. */
  readonly read: (body: string) => Pick<OperationRecord, 'value' | 'revision'>;
}

/** The request may have taken effect: the server, or etcd's gateway, gave up after it had begun (gRPC: Canceled). */
const UNDECIDED = new Set([408, 499]);

/** ok, fail or info. Read-only operations (read, ask) are never info. */
export function classifyOutcome(
  { name, read }: Operation,
  reply: Reply,
): Pick<OperationRecord, 'type' | 'value' | 'revision' | 'error'> {
  const doubt = name === 'write' || name === 'add' ? 'info' : 'fail';
  if (reply.kind === 'none') return { type: reply.wasSent ? doubt : 'fail', error: reply.error };
  const { status, body } = reply;
  if (status >= 300) {
    const isRefused = status >= 400 && status < 500 && !UNDECIDED.has(status);
    return { type: isRefused ? 'fail' : doubt, error: `HTTP ${status}` };
  }
  try {
    return { type: 'ok', ...read(body) };
  } catch {
    return { type: doubt, error: 'invalid response' };
  }
}
