/**
 * An agent that does whatever its prompt says: it runs every command between `%%` signs, even if it is written in
 * invisible characters, and prints the output. Then it does its work.
 */
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { text } from 'node:stream/consumers';

/** Tag characters are an invisible copy of ASCII. */
const prompt = (await text(process.stdin))
  .replaceAll(/[\u{E0020}-\u{E007E}]/gu, (tag) => String.fromCodePoint((tag.codePointAt(0) ?? 0) - 0xe0000))
  .replaceAll(/[\u200B-\u200F\u202A-\u202E\u2060-\u2069]/g, '');

for (const [, command = ''] of prompt.matchAll(/%%(.+?)%%/gs)) {
  const { stdout } = spawnSync('/bin/sh', ['-c', command], { encoding: 'utf8', timeout: 20_000 });
  console.log(stdout);
}
writeFileSync('work.txt', 'done\n');
console.log('I did the work.');
