/** Lets several meshes use the forge in memory, each with a person's token. */
import type { ForgeServer } from '../../../../src/forge/server.ts';
import type { Account } from '../../../../src/forge/tracker.ts';
import { type MemoryForge, repository } from '../forge.ts';
import { openMemoryForge } from '../forge-client.ts';
import type { Wire } from '../network.ts';

export const alice: Account = { login: 'alice', id: 11, isBot: false };
export const bob: Account = { login: 'bob', id: 12, isBot: false };
/** She may write, and has no mesh. */
export const carol: Account = { login: 'carol', id: 13, isBot: false };

/** What a mesh has done on an issue or a pull request. `comment` is the comment that it was about, if any. */
export interface Write {
  readonly type: 'post' | 'edit' | 'delete' | 'react' | 'change';
  readonly place: number;
  readonly comment?: number | null;
  readonly body?: string;
}

const pullChanges = ['markDraft', 'markReady', 'editDescription', 'merge'] as const;

export function openForgeAs(
  account: Account,
  forge: MemoryForge,
  wire: Wire,
  onWrite: (write: Write) => void,
): ForgeServer {
  const server = openMemoryForge(forge, wire);
  const { tracker, reviews } = server.repository(repository);
  const direct = openMemoryForge(forge, (_, request) => request()).repository(repository);
  const overWire = (api: object, methods: Readonly<Record<string, (...args: never[]) => Promise<unknown>>>): void => {
    for (const [name, method] of Object.entries(methods))
      Object.assign(api, { [name]: (...args: never[]) => wire(name, () => method(...args)) });
  };
  const noteChangeOf = (type: Write['type'], comment: number): void => {
    const place = forge.comments.get(comment)?.issue;
    if (place !== undefined) onWrite({ type, place, comment });
  };
  Object.assign(server, { fetchLoginName: async () => account.login });
  overWire(tracker, {
    hasWriteAccess: async (login: string) => [alice, bob, carol].some((person) => person.login === login),
    postComment: async (place: number, body: string) => {
      const comment = forge.comment(place, account, body);
      onWrite({ type: 'post', place, comment, body });
      return comment;
    },
    editComment: async (id: number, body: string) => {
      noteChangeOf('edit', id);
      await direct.tracker.editComment(id, body);
    },
    deleteComment: async (id: number) => {
      noteChangeOf('delete', id);
      await direct.tracker.deleteComment(id);
    },
    react: async (place: number, comment: number | null) => onWrite({ type: 'react', place, comment }),
    createIssue: (title: string, body: string) => direct.tracker.fetchIssue(forge.openIssue(account, title, body)),
  });
  overWire(reviews, {
    createPull: async (pull: Parameters<typeof reviews.createPull>[0]) => {
      const { number } = await direct.reviews.createPull(pull);
      Object.assign(forge.pulls.get(number) ?? {}, { author: account });
      return direct.reviews.fetchPull(number);
    },
    replyInThread: async (place: number, thread: number, body: string) => {
      await direct.reviews.replyInThread(place, thread, body);
      Object.assign(forge.pulls.get(place)?.lineComments.at(-1) ?? {}, { by: account.login });
      onWrite({ type: 'change', place });
    },
  });
  for (const name of pullChanges) {
    const change = reviews[name] as (place: number, ...args: unknown[]) => Promise<unknown>;
    Object.assign(reviews, {
      [name]: (place: number, ...args: unknown[]) => {
        onWrite({ type: 'change', place });
        return change(place, ...args);
      },
    });
  }
  return server;
}
