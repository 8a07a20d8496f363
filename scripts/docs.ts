/** Writes the generated documents. Run it after changing a command's help, a setting, a variable, a field or a limit. */
import { readFileSync, writeFileSync } from 'node:fs';
import { withRequestTable } from './docs/api.ts';
import { commandsPage } from './docs/commands.ts';
import { configurationPage } from './docs/configuration.ts';
import { limitsPage } from './docs/limits.ts';
import { howToGoOn, record } from './surface/record.ts';
import { surface } from './surface/surface.ts';

writeFileSync(new URL('../docs/reference/commands.md', import.meta.url), await commandsPage());
writeFileSync(new URL('../docs/reference/configuration.md', import.meta.url), configurationPage());
writeFileSync(new URL('../docs/reference/limits.md', import.meta.url), limitsPage());
const apiPage = new URL('../docs/reference/api.md', import.meta.url);
writeFileSync(apiPage, withRequestTable(readFileSync(apiPage, 'utf8')));

const broken = record(await surface());
if (broken.length > 0) {
  console.error(`Released, and gone:\n  ${broken.join('\n  ')}\n${howToGoOn}`);
  process.exitCode = 1;
}
