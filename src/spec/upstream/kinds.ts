// Values of flags and of fields in Kubernetes' configuration types.

interface Kind {
  /** For errors: `must be a whole number`. */
  readonly what: string;
  /** Form of the value as text, as a flag has it. */
  readonly pattern: RegExp;
  /** Whether a field takes the value as YAML reads it. */
  readonly accepts: (value: unknown) => boolean;
  /** The same value in a spelling that is accepted. Undefined if that would take a guess. */
  readonly repair?: (text: string) => unknown;
  readonly example: unknown;
}

const isText = (value: unknown): value is string => typeof value === 'string';
/** Go's time.ParseDuration. */
const DURATION = /^[-+]?(?:0|(?:(?:[0-9]+\.?[0-9]*|\.[0-9]+)(?:ns|us|µs|μs|ms|s|m|h))+)$/;
/** apimachinery's resource.ParseQuantity, without negative amounts. */
const QUANTITY = /^\+?([0-9]+\.?[0-9]*|\.[0-9]+)([numkMGTPE]|[KMGTPE]i|[eE][-+]?[0-9]+)?$/;

/** Maps units as users write them to Go's units. */
const SPOKEN_UNITS: readonly (readonly [pattern: RegExp, unit: string, factor: number])[] = [
  [/^(?:ms|msecs?|millis|milliseconds?)$/, 'ms', 1],
  [/^(?:s|secs?|seconds?)$/, 's', 1],
  [/^(?:m|mins?|minutes?)$/, 'm', 1],
  [/^(?:h|hrs?|hours?)$/, 'h', 1],
  [/^(?:d|days?)$/, 'h', 24],
  [/^(?:w|weeks?)$/, 'h', 168],
];

const duration: Kind = {
  what: 'a duration such as 30s or 1h30m',
  pattern: DURATION,
  accepts: (value) => isText(value) && DURATION.test(value),
  repair: (text) => {
    if (text === '0') return '0s';
    // A capital M can be a month.
    const [, amount, spoken = ''] = /^([0-9]+(?:\.[0-9]+)?)\s*(?!M$)([A-Za-z]+)$/.exec(text.trim()) ?? [];
    const [, unit, factor = 1] = SPOKEN_UNITS.find(([pattern]) => pattern.test(spoken.toLowerCase())) ?? [];
    return amount === undefined || unit === undefined ? undefined : `${Number(amount) * factor}${unit}`;
  },
  example: '30s',
};

const KINDS: Readonly<Record<string, Kind>> = {
  text: { what: 'text', pattern: /^/, accepts: isText, repair: (text) => text, example: 'name' },
  bool: {
    what: 'true or false',
    pattern: /^(?:true|false|t|f|1|0)$/i,
    accepts: (value) => typeof value === 'boolean',
    repair: (text) => {
      if (/^(?:true|yes|on|y|enabled?|1)$/i.test(text)) return true;
      return /^(?:false|no|off|n|disabled?|0)$/i.test(text) ? false : undefined;
    },
    example: true,
  },
  int: {
    what: 'a whole number',
    pattern: /^-?[0-9]+$/,
    accepts: Number.isInteger,
    repair: (text) => (/^-?[0-9]+(?:\.0+)?$/.test(text) ? Number.parseInt(text, 10) : undefined),
    example: 10,
  },
  uint: {
    what: 'a whole number, 0 or more',
    pattern: /^[0-9]+$/,
    accepts: (value) => Number.isInteger(value) && Number(value) >= 0,
    example: 10,
  },
  float: {
    what: 'a number',
    pattern: /^-?[0-9]+(?:\.[0-9]+)?(?:e-?[0-9]+)?$/i,
    accepts: (value) => typeof value === 'number',
    repair: (text) => (/^-?[0-9]+(?:\.[0-9]+)?$/.test(text) ? Number(text) : undefined),
    example: 0.5,
  },
  duration,
  // Kubernetes writes this kind of duration as a number of nanoseconds.
  interval: { ...duration, accepts: (value) => Number.isInteger(value) || duration.accepts(value) },
  quantity: {
    what: 'an amount such as 512Mi or 2',
    pattern: QUANTITY,
    accepts: (value) => typeof value === 'number' || (isText(value) && QUANTITY.test(value)),
    repair: (text) => {
      // GB is 10^9 bytes to some authors, and 2^30 to others.
      const [, amount, unit = ''] = /^([0-9]+(?:\.[0-9]+)?)\s*([kmgt])ib?$/i.exec(text.trim()) ?? [];
      return amount === undefined ? undefined : `${amount}${unit.toUpperCase()}i`;
    },
    example: '512Mi',
  },
};

export function kindNamed(name: string): Kind | undefined {
  return Object.hasOwn(KINDS, name) ? KINDS[name] : undefined;
}

/** A quantity as a number: 0.5 for 500m. Undefined for other values. */
export function parseQuantity(value: unknown): number | undefined {
  if (typeof value === 'number') return value;
  const [, amount, unit = ''] = (isText(value) ? QUANTITY.exec(value) : null) ?? [];
  if (amount === undefined) return undefined;
  if (unit.endsWith('i')) return Number(amount) * 1024 ** ' KMGTPE'.indexOf(unit.charAt(0));
  return unit.length === 1 ? Number(amount) * 1000 ** ('num kMGTPE'.indexOf(unit) - 3) : Number(amount + unit);
}

const UNITS_MS = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000 } as const;

/** Milliseconds of Go's `1m30s`; undefined for other texts. */
export function durationMs(value: unknown): number | undefined {
  if (!isText(value) || !DURATION.test(value)) return undefined;
  const parts = [...value.matchAll(/([0-9.]+)(ms|s|m|h)/g)];
  return parts.reduce((sum, [, amount, unit]) => sum + Number(amount) * UNITS_MS[unit as keyof typeof UNITS_MS], 0);
}
