import { readFile } from 'node:fs/promises';

/** The settings in a TOML file: none if it is missing, and null if it is not TOML. */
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
