import type { ApiKind } from '../agents/scripted-api.ts';
import {
  badKey,
  broken,
  familyLimit,
  forbidden,
  monthlyCap,
  noCredit,
  overloaded,
  policy,
  rateLimited,
  throttled,
  usageLimit,
} from './script.ts';
import { MessagesApi } from './server.ts';

/** Anthropic's API. */
export const messagesApi: ApiKind = {
  refusals: {
    badKey,
    forbidden,
    monthlyCap,
    noCredit,
    rateLimited,
    throttled,
    overloaded,
    broken,
    policy,
    usageLimit,
    familyLimit,
  },
  start: (script, keys) => new MessagesApi(script, keys).start(),
};
