import type { z } from 'zod';
import { encodeCbor } from '../../src/protocol/values/cbor.ts';
import { Limits } from '../../src/protocol/values/limits.ts';

/** Values to try for schemas that do not state a length. */
const candidates: readonly unknown[] = [
  'z'.repeat(128),
  'f'.repeat(64),
  'f'.repeat(40),
  'f'.repeat(32),
  'f'.repeat(16),
  `${'x'.repeat(100)}/${'x'.repeat(100)}`,
  new Uint8Array(Limits.record),
  new Uint8Array(Limits.memberEntry),
  new Uint8Array(64),
  new Uint8Array(32),
  // A value that only newer programs know.
  { type: 'later', name: 'later', code: 'later', more: 'x'.repeat(Limits.newerValue - 50) },
];

/** One of the largest values that a schema accepts, measured in bytes. @throws if the schema has no limit. */
export function largest(schema: z.core.$ZodType): unknown {
  const { def } = (schema as z.core.$ZodTypes)._zod;
  const isValid = (value: unknown): boolean => (schema as z.ZodType).safeParse(value).success;
  switch (def.type) {
    case 'object': {
      const known = Object.entries(def.shape).map(([name, one]) => [name, largest(one)]);
      // The start of the map, the field's name, and the start of the text.
      const unknown = def.catchall === undefined ? {} : { '?': 'x'.repeat(Limits.unknownFields - 5) };
      return { ...Object.fromEntries(known), ...unknown };
    }
    case 'array': {
      const full = new Array(mostIn(def)).fill(largest(def.element));
      if (isValid(full) || !def.checks?.some(({ _zod }) => _zod.def.check === 'custom')) return full;
      // A refinement limits the bytes of the whole list.
      const shorter = full.map((_, length) => full.slice(0, length));
      return larger([...shorter, ['x'.repeat(Limits.unknownFields - 3)]].filter(isValid));
    }
    case 'tuple':
      return def.items.map(largest);
    case 'union':
      // A refinement limits the cause `work-moved` to the size of a value that only newer programs know.
      return larger(def.options.map(largest).filter(isValid));
    case 'nullable':
    case 'optional':
    case 'default':
    case 'catch':
    case 'readonly':
      return largest(def.innerType);
    case 'pipe':
      return largest(def.in._zod.def.type === 'transform' ? def.out : def.in);
    case 'string':
    case 'custom': {
      const texts = ['€', 'x'].map((one) => one.repeat(mostIn(def) ?? 0));
      return larger([...texts, ...candidates].filter(isValid));
    }
    case 'number':
      // Integers have up to 9 bytes, and every fraction has exactly 9.
      return larger([Number.MAX_SAFE_INTEGER, 0.1, mostIn(def)].filter(isValid));
    case 'boolean':
      return true;
    case 'literal':
      return larger(def.values);
    case 'enum':
      return larger(Object.values(def.entries));
    default:
      throw new Error(`what is the largest ${def.type}?`);
  }
}

/** The limit on a length or a number. */
function mostIn({ checks = [] }: z.core.$ZodTypeDef): number | undefined {
  for (const { _zod } of checks) {
    const def = _zod.def as z.core.$ZodCheckMaxLengthDef | z.core.$ZodCheckLessThanDef;
    if (def.check === 'max_length') return def.maximum;
    if (def.check === 'less_than') return Number(def.value);
  }
  return undefined;
}

function larger(of: readonly unknown[]): unknown {
  const [first] = of.toSorted((a, b) => encodeCbor(b).length - encodeCbor(a).length);
  if (first === undefined) throw new Error('there is no limit');
  return first;
}
