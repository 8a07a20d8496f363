/** Gitea has no accounts for bots. An account that `--allow-bot` or `--review-bot` names is a bot on every forge. */
import type { CheckExemptions } from '../../../forge/checks/counted-checks.ts';
import type { Pull } from '../../../forge/reviews.ts';
import { isByMesh } from '../../../forge/text/replies.ts';
import type { Account } from '../../../forge/tracker.ts';
import type { Watch } from '../../../protocol/watching/watch.ts';

export type Bots = Partial<Pick<Watch, 'bots' | 'reviewBots'>>;

interface BotLogins {
  readonly bots?: readonly Pick<Account, 'login'>[];
}

export const isAllowedBot = ({ bots = [] }: BotLogins, login: string): boolean =>
  bots.some((bot) => bot.login.toLowerCase() === login.toLowerCase());

export const isReviewBot = ({ reviewBots = [] }: Pick<Watch, 'reviewBots'>, login: string): boolean =>
  reviewBots.some((bot) => bot.toLowerCase() === login.toLowerCase());

export const isListedBot = (watch: BotLogins & Pick<Watch, 'reviewBots'>, login: string): boolean =>
  isAllowedBot(watch, login) || isReviewBot(watch, login);

export const checkExemptionsOf = ({
  ignored = [],
  reviewBots = [],
}: Pick<Watch, 'ignored' | 'reviewBots'>): CheckExemptions => ({
  ignoredChecks: ignored,
  reviewBots,
});

export const markBot = <Item extends { readonly by: Account | null }>(item: Item, watch: Bots): Item =>
  item.by !== null && isListedBot(watch, item.by.login) ? { ...item, by: { ...item.by, isBot: true } } : item;

/** Returns the bot that has opened a pull request, or null. A mesh that logs in as an app is no such bot. */
export const findBotAuthor = (
  { author, body, branch }: Pick<Pull, 'author' | 'body' | 'branch'>,
  watch: BotLogins,
): string | null =>
  (author.endsWith('[bot]') || isAllowedBot(watch, author)) && !isByMesh(body) && !branch.startsWith('peer/')
    ? author
    : null;
