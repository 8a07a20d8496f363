import { clip } from '../../base/lines.ts';
import { parseSpecialist } from './parse.ts';
import type { Specialist } from './specialist.ts';

/** With its escapes, a longer description could exceed the limit of the front matter. */
const maxDescriptionLength = 2_000;

/**
 * Writes the file that other PCs get of a specialist. It has only the fields that the peer uses, because others, such
 * as `mcpServers` and `hooks`, often hold keys.
 */
export function toPortableFile({
  name,
  description,
  model,
  effort,
  tools,
  disallowedTools,
  prompt,
}: Specialist): string {
  const fields = {
    name,
    description: clip(description, maxDescriptionLength),
    model,
    effort,
    tools,
    disallowedTools: disallowedTools.length === 0 ? null : disallowedTools,
  };
  // JSON is valid YAML.
  const lines = Object.entries(fields).flatMap(([key, value]) =>
    value == null ? [] : `${key}: ${JSON.stringify(value)}`,
  );
  return ['---', ...lines, '---', prompt].join('\n');
}

/** A document of 0.10.0 has the whole file. Returns the text as it is if it defines no specialist. */
export function normalizeSharedFile({ name, file }: { readonly name: string; readonly file: string }): string {
  const parsed = parseSpecialist(file, name);
  return 'specialist' in parsed ? toPortableFile(parsed.specialist) : file;
}
