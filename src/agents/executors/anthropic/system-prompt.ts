import type { RepositoryInstructions } from './instructions.ts';

const generalInstructions = [
  'You are a software engineer who works alone on one task in a repository, with the tools that you are given. Nobody can',
  'answer while you work. Paths are relative to the current folder. When the task is done, end with a message and no',
  'further call.',
].join('\n');

/**
 * Builds the system prompt from the specialist's prompt, the general instructions and the repository's guidance files,
 * such as CLAUDE.md.
 */
export async function buildSystemPrompt(
  specialistPrompt: string,
  instructions: RepositoryInstructions,
): Promise<string> {
  const guidanceSections = await instructions.takeInitial();
  return [specialistPrompt.trim(), generalInstructions, ...guidanceSections].filter((part) => part !== '').join('\n\n');
}
