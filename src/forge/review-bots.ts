/** The well-known apps that review pull requests on GitHub. */
interface ReviewBot {
  /** The author of its reviews. */
  readonly login: string;
  /** The names after `@` that address it, apart from its login. */
  readonly mentions: readonly string[];
  /** The names of its checks. They also fail if the bot could not review, for example because its quota is used up. */
  readonly checks: readonly string[];
}

/** The name of the job of Copilot's review, and the end of the path of its workflow. */
export const copilotReviewName = 'copilot-pull-request-reviewer';

const reviewBots: readonly ReviewBot[] = [
  { login: `${copilotReviewName}[bot]`, mentions: ['copilot'], checks: [copilotReviewName] },
  { login: 'chatgpt-codex-connector[bot]', mentions: ['codex'], checks: [] },
  { login: 'claude[bot]', mentions: [], checks: ['claude-review', 'Claude Code Review'] },
  { login: 'coderabbitai[bot]', mentions: ['coderabbit'], checks: ['CodeRabbit'] },
  { login: 'cubic-dev-ai[bot]', mentions: [], checks: ['cubic · AI code reviewer'] },
  { login: 'cursor[bot]', mentions: [], checks: ['Cursor Bugbot'] },
  { login: 'greptile-apps[bot]', mentions: ['greptile', 'greptileai'], checks: ['Greptile Review'] },
];

/** Returns `coderabbitai` for `@CodeRabbitAI[bot]`. */
export const bareNameOf = (login: string): string => login.replaceAll(/^@|\[bot\]$/gi, '').toLowerCase();

/** Finds a well-known bot by its login or by one of its mentions. */
export const findReviewBot = (name: string): ReviewBot | undefined =>
  reviewBots.find(({ login, mentions }) => [bareNameOf(login), ...mentions].includes(bareNameOf(name)));

/** Lists the names after `@` that address a bot, which need not be well-known. */
export const mentionsOf = (login: string): readonly string[] => [
  bareNameOf(login),
  ...(findReviewBot(login)?.mentions ?? []),
];

export const isReviewCheck = (name: string): boolean => reviewBots.some(({ checks }) => checks.includes(name));
