import { readFile } from 'node:fs/promises';

/** Reads a TOML file. Returns `{}` if the file cannot be read, and null if it is not valid TOML. */
export async function readToml(file: string): Promise<unknown> {
  const text = await readFile(file, 'utf8').catch(() => null);
  if (text === null) return {};
  const { parse } = await import('smol-toml');
  try {
    return parse(text);
  } catch {
    return null;
  }
}
