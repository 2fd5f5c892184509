// The fields of every `-o json` document, read from the types of the source. Most commands need a cluster to run.
import { join } from 'node:path';
import {
  isCallExpression,
  isFunctionDeclaration,
  isIdentifier,
  isObjectLiteralExpression,
  isPropertyAssignment,
  isShorthandPropertyAssignment,
  isStringLiteral,
  type Node,
  type ObjectLiteralExpression,
} from 'typescript/ast';
import { API, type Checker, SignatureKind, type Type, TypeFlags } from 'typescript/sync';
import type { Entry } from './list.ts';

const RESULT = /\bResult\b/;
const SCALARS: readonly (readonly [string, number])[] = [
  ['string', TypeFlags.StringLike],
  ['number', TypeFlags.NumberLike],
  ['boolean', TypeFlags.BooleanLike],
  ['any', TypeFlags.Any | TypeFlags.Unknown | TypeFlags.NonPrimitive],
];

/** Entries such as `Status.quorum` with `voters:number`, for the checkout at `root`. */
export function jsonFields(root: string): readonly Entry[] {
  // In a bundle, TypeScript cannot find its own binary.
  const api = new API({ cwd: root, tsserverPath: join(root, 'node_modules/.bin/tsc') });
  try {
    const [project] = api.createSnapshot({ openProjects: [join(root, 'tsconfig.json')] }).getProjects();
    if (project === undefined) throw new Error(`TypeScript found no project in ${root}`);
    const { program, checker } = project;
    return program
      .getSourceFileNames()
      .filter((path) => path.startsWith(join(root, 'src/cli/')))
      .flatMap((path) => program.getSourceFile(path) ?? [])
      .flatMap((file) => documentsOf(checker, file))
      .flatMap(([kind, type]) => fieldsOf(checker, kind, type, []));
  } finally {
    api.close();
  }
}

/** What the command of a file returns as `data`, and documents that the file prints itself. */
function documentsOf(checker: Checker, file: Node): readonly (readonly [kind: string, type: Type])[] {
  const objects = descendants(file).filter(isObjectLiteralExpression);
  return objects.flatMap((object) => {
    const value = propertyOf(object, 'kind')?.initializer;
    if (value === undefined || !isStringLiteral(value)) return [];
    const isCommand = propertyOf(object, 'examples') !== undefined;
    const version = propertyOf(object, 'apiVersion')?.initializer;
    const own =
      version !== undefined && hasType(checker, checker.getTypeAtLocation(version), /quorate\//) ? [object] : [];
    const nodes = isCommand ? dataBelow(checker, file, new Set()) : own;
    return nodes.flatMap((node) => checker.getTypeAtLocation(node) ?? []).map((type) => [value.text, type] as const);
  });
}

/** The `data` of each Result that is made below a node, or in a function that it calls. */
function dataBelow(checker: Checker, top: Node, seen: Set<Node>): readonly Node[] {
  if (seen.has(top)) return [];
  seen.add(top);
  return descendants(top).flatMap((node) => {
    if (isObjectLiteralExpression(node)) {
      const data = propertyOf(node, 'data');
      return data !== undefined && hasType(checker, checker.getContextualType(node), RESULT) ? [data.initializer] : [];
    }
    if (!isCallExpression(node) || !hasType(checker, checker.getTypeAtLocation(node), RESULT)) return [];
    const callee = checker.getResolvedSignature(node)?.declaration?.resolve();
    if (callee === undefined || !isFunctionDeclaration(callee)) return [];
    // A generic function such as changeResult prints its first argument.
    return callee.typeParameters === undefined ? dataBelow(checker, callee, seen) : node.arguments.slice(0, 1);
  });
}

function hasType(checker: Checker, type: Type | undefined, pattern: RegExp): boolean {
  return type !== undefined && pattern.test(checker.typeToString(type));
}

function propertyOf(object: ObjectLiteralExpression, name: string): { readonly initializer: Node } | undefined {
  for (const property of object.properties) {
    if (!isPropertyAssignment(property) && !isShorthandPropertyAssignment(property)) continue;
    if (!isIdentifier(property.name) || property.name.text !== name) continue;
    return { initializer: isPropertyAssignment(property) ? property.initializer : property.name };
  }
  return undefined;
}

function descendants(top: Node): readonly Node[] {
  const nodes = [top];
  for (const node of nodes) node.forEachChild((child) => void nodes.push(child));
  return nodes;
}

/** `above` has the types of the enclosing objects, which ends a recursive type. */
function fieldsOf(checker: Checker, path: string, type: Type, above: readonly Type[]): readonly Entry[] {
  if (above.includes(type)) return [];
  if (type.isUnionType()) return type.getTypes().flatMap((member) => fieldsOf(checker, path, member, above));
  const scalar = SCALARS.find(([, flags]) => type.flags & flags)?.[0];
  const dot = path.lastIndexOf('.');
  if (scalar !== undefined) return dot < 0 ? [] : [[path.slice(0, dot), `${path.slice(dot + 1)}:${scalar}`]];
  if (!type.isObjectType() && !type.isIntersectionType()) return [];
  const below = (step: string, inner: Type | undefined) =>
    inner === undefined ? [] : fieldsOf(checker, `${path}${step}`, inner, [...above, type]);
  if (type.isTypeReference() && checker.isArrayLikeType(type))
    return checker.getTypeArguments(type).flatMap((element) => below('[]', element));
  if (checker.getSignaturesOfType(type, SignatureKind.Call).length > 0) return [];
  const properties = checker.getPropertiesOfType(type);
  const types = checker.getTypeOfSymbol(properties);
  return [
    ...properties.flatMap(({ name }, index) => below(`.${name}`, types[index])),
    ...checker.getIndexInfosOfType(type).flatMap(({ valueType }) => below('.*', valueType)),
  ];
}
