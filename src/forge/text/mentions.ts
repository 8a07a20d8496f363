import { type IssueName, isSameIssue, type RepositoryName } from '../names.ts';

/** The repository in which a text stands. */
export interface MentionContext {
  readonly name: RepositoryName;
  readonly server: { readonly url: string };
}

/** Finds issue references: `#5`, `acme/api#5`, or the URL of an issue on this server. */
export function findMentions(text: string, forge: MentionContext): readonly IssueName[] {
  const urlPattern = /(https?:\/\/[\w.:-]+(?:\/[\w.-]+)?)\/([\w.-]+)\/([\w.-]+)\/(?:issues|pulls?)\/(\d{1,9})\b/g;
  const referencePattern = /(?<![\w/&.-])(?:([\w.-]+)\/([\w.-]+))?#(\d{1,9})\b/g;
  const mentions = [
    ...[...text.matchAll(urlPattern)].flatMap(([, server, owner = '', name = '', number]) =>
      server === forge.server.url ? [{ repository: { owner, name }, number: Number(number) }] : [],
    ),
    ...[...text.matchAll(referencePattern)].map(([, owner, name, number]) => ({
      repository: owner === undefined || name === undefined ? forge.name : { owner, name },
      number: Number(number),
    })),
  ];
  return mentions.filter((mention, index) => mentions.findIndex((other) => isSameIssue(mention, other)) === index);
}
