/**
 * A stub for the Claude Code CLI that changes one file, stores a conversation and prints a transcript of the real CLI.
 * It is a shell script, because the start of the tests' stand-in in Node would hide what the peer itself costs.
 */
import { copyFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { helpOf } from '../../../test/support/agents/stand-in-claude.ts';

const transcript = new URL('../../../test/fixtures/claude-code/finished.jsonl', import.meta.url);

const script = `#!/bin/sh
set -e
here=\${0%/*}
case $1 in
  --version) echo '2.1.356 (Claude Code)'; exit ;;
  --help) exec cat "$here/help.txt" ;;
  auth) echo '{"loggedIn":true}'; exit ;;
esac
while [ $# -gt 1 ]; do
  case $1 in --session-id | --resume) session=$2 ;; esac
  shift
done
cat > /dev/null
project=\${CLAUDE_CONFIG_DIR:-$HOME/.claude}/projects/$(printf %s "$PWD" | tr -c a-zA-Z0-9 -)
mkdir -p "$project"
cat "$here/transcript.jsonl" >> "$project/$session.jsonl"
echo hello >> greeting.txt
exec cat "$here/transcript.jsonl"
`;

/** Writes the stub below `folder`, and returns the variables with which a peer runs it on a subscription. */
export function installStubClaude(folder: string): Readonly<Record<string, string>> {
  // The sandbox shows an agent only the folder of its program.
  const [bin, home] = [join(folder, 'bin'), join(folder, 'home')];
  for (const dir of [bin, home]) mkdirSync(dir, { recursive: true });
  copyFileSync(transcript, join(bin, 'transcript.jsonl'));
  writeFileSync(join(bin, 'help.txt'), helpOf({ lacks: [] }));
  writeFileSync(join(bin, 'claude'), script, { mode: 0o755 });
  return {
    HOME: home,
    CLAUDE_CODE_PATH: join(bin, 'claude'),
    CLAUDE_CODE_OAUTH_TOKEN: 'the-token-of-no-subscription',
    // The stub calls no API, and the invented token must not reach Anthropic.
    ANTHROPIC_BASE_URL: 'http://127.0.0.1:9',
  };
}
