import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** The text of a valid specialist file. */
export const specialistFile = (name: string, prompt = `You are ${name}.`, more = ''): string =>
  `---\nname: ${name}\ndescription: For what ${name} is good at\n${more}---\n${prompt}\n`;

/** Writes files into a folder, and creates the folder if it is missing. */
export function writeFiles(folder: string, files: Readonly<Record<string, string>>): void {
  mkdirSync(folder, { recursive: true });
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
  }
}
