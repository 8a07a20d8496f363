import * as fc from 'fast-check';

export type Schema = Readonly<Record<string, unknown>>;

/** Generates values that match a JSON schema, as far as the OpenAPI document needs. `refs`: schemas by `$ref`. */
export function fitting(schema: Schema, refs: Readonly<Record<string, Schema>>): fc.Arbitrary<unknown> {
  const of = (one: unknown): fc.Arbitrary<unknown> => fitting(one as Schema, refs);
  const { $ref, enum: values, type } = schema;
  if (typeof $ref === 'string') return of(refs[$ref]);
  if ('const' in schema) return fc.constant(schema.const);
  if (Array.isArray(values)) return fc.constantFrom(...values);
  const types = Array.isArray(type) ? type.map((one) => ({ ...schema, type: one })) : undefined;
  const options = schema.anyOf ?? schema.oneOf ?? types;
  if (Array.isArray(options) && schema.properties === undefined) return fc.oneof(...options.map(of));
  switch (type) {
    case 'object': {
      const properties = Object.entries((schema.properties ?? {}) as Schema).map(([name, one]) => [name, of(one)]);
      const model = Object.fromEntries(properties) as Record<string, fc.Arbitrary<unknown>>;
      return fc.record(model, { requiredKeys: (schema.required ?? []) as string[] });
    }
    case 'array':
      return fc.array(of(schema.items), bounds(schema.minItems, schema.maxItems, 5));
    case 'string':
      return text(schema);
    case 'integer':
      return fc.integer({ min: lowest(schema), max: Math.min(Number(schema.maximum ?? 1e9), 1e9) });
    case 'number':
      return fc.double({ min: lowest(schema) + 0.01, max: Number(schema.maximum ?? 1e9), noNaN: true });
    case 'boolean':
      return fc.boolean();
    case 'null':
      return fc.constant(null);
    default:
      return fc.jsonValue();
  }
}

function text({ pattern, minLength, maxLength }: Schema): fc.Arbitrary<string> {
  const { minLength: min, maxLength: max } = { minLength: Number(minLength ?? 0), maxLength: Number(maxLength ?? 40) };
  const written = fc.string({ unit: 'grapheme', minLength: min, maxLength: Math.min(max, 40) });
  if (typeof pattern !== 'string') return written.filter(({ length }) => length <= max);
  const expression = new RegExp(pattern);
  // Almost every text matches a pattern that only excludes some characters, so a filter is enough.
  return pattern.startsWith('^[^')
    ? written.filter((one) => one.length <= max && expression.test(one))
    : fc.stringMatching(expression);
}

const lowest = ({ minimum, exclusiveMinimum }: Schema): number =>
  exclusiveMinimum === undefined ? Math.max(Number(minimum ?? 0), 0) : Number(exclusiveMinimum) + 1;

const bounds = (min: unknown, max: unknown, most: number): { minLength: number; maxLength: number } => ({
  minLength: Number(min ?? 0),
  maxLength: Math.min(Number(max ?? most), most),
});
