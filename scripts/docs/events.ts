import { fence, page } from './markdown.ts';

export interface EventDeclaration {
  readonly code: string;
  readonly comment: string;
  /** The type of its data, as TypeScript. */
  readonly type: string;
}

/** Parses the event registry from the source of src/core/events.ts. Throws when an event has no comment. */
export function eventDeclarations(source: string): readonly EventDeclaration[] {
  const body = /export interface EventData \{\n([\s\S]*?)\n\}\n/.exec(source)?.[1] ?? '';
  const entries = [...body.matchAll(/( {2}\/\*\*[\s\S]*?\*\/\n)? {2}'?([a-z.]+)'?: (\{[\s\S]*?\n? ?\});(?=\n|$)/g)];
  return entries.map(([, comment, code = '', type = '']) => {
    if (comment === undefined) throw new Error(`the event ${code} has no doc comment in src/core/events.ts`);
    return { code, comment: commentText(comment), type: type.replace(/^ {2}/gm, '') };
  });
}

function commentText(comment: string): string {
  return comment
    .replace(/\/\*\*|\*\//g, '')
    .replace(/^\s*\* ?/gm, '')
    .replace(/\s+/g, ' ')
    .trim();
}

export function renderEventsPage(source: string): string {
  const declarations = eventDeclarations(source);
  return page(
    'Events',
    'quorate reports its progress as events, one JSON object on each line: `{ "t": …, "code": …, "data": … }`, where `t` is the time in milliseconds since the Unix epoch. Commands that change a cluster write them to a journal in `/var/lib/quorate/runs`. With `-o json --debug`, every command writes them to standard error. Events contain no secrets.',
    declarations.flatMap(({ code, comment, type }) => [`## \`${code}\``, comment, fence(type, 'ts')]),
  );
}
