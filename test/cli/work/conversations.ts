import { importConversation } from '../../../src/cli/work/conversations/transfer.ts';
import { git } from '../../support/git/repository.ts';

/** Brings a session folder to a person, as `peer checkout` does. Returns the command that continues the conversation. */
export function importSession(
  executor: string,
  sessionDir: string,
  home: string,
  cwd: string,
  model: string | null = null,
): Promise<string | null> {
  git(sessionDir, 'init', '--quiet');
  git(sessionDir, 'add', '--all');
  git(sessionDir, 'commit', '--quiet', '--message', 'session');
  const commit = git(sessionDir, 'rev-parse', 'HEAD');
  return importConversation({ env: { HOME: home }, cwd }, { executor, commit, model, options: { cwd: sessionDir } });
}
