// A JSON merge patch (RFC 7386), applied in place.
type Fields = Record<string, unknown>;

export function mergePatch(target: Fields, patch: Fields): void {
  for (const [key, value] of Object.entries(patch)) {
    if (value === null) delete target[key];
    else if (typeof value !== 'object' || Array.isArray(value)) target[key] = value;
    else {
      target[key] ??= {};
      mergePatch(target[key] as Fields, value as Fields);
    }
  }
}
