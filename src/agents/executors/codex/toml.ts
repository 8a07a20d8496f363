export type TomlValue = string | number | boolean | readonly string[] | { readonly [name: string]: TomlValue };

/** Serializes settings as TOML, with one line per top-level key. */
export const stringifyToml = (settings: Readonly<Record<string, TomlValue>>): string =>
  Object.entries(settings)
    .map(([name, value]) => `${name} = ${stringifyValue(value)}\n`)
    .join('');

function stringifyValue(value: TomlValue): string {
  if (typeof value === 'boolean' || typeof value === 'number') return String(value);
  if (typeof value === 'string') return quote(value);
  if (isList(value)) return `[${value.map(quote).join(', ')}]`;
  const fields = Object.entries(value).map(([name, fieldValue]) => `${quote(name)} = ${stringifyValue(fieldValue)}`);
  return `{ ${fields.join(', ')} }`;
}

const isList = (value: object): value is readonly string[] => Array.isArray(value);

/** TOML escapes strings like JSON, but allows neither lone surrogates nor an unescaped DEL. */
const quote = (text: string): string => JSON.stringify(text.toWellFormed()).replaceAll('\u007f', '\\u007f');
