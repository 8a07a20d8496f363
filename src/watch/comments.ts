import { nullIfInaccessible } from '../forge/errors.ts';
import { isSameRepository, type RepositoryName } from '../forge/names.ts';
import type { ForgeRepository } from '../forge/server.ts';
import type { Tracker } from '../forge/tracker.ts';

/** Posts `body`, which contains `marker`, unless a PC of the mesh has done so. @throws ForgeError */
export async function postOnce(tracker: Tracker, issue: number, marker: string, body: string): Promise<void> {
  const findFirst = async () => (await tracker.listComments(issue)).find((comment) => comment.body.includes(marker));
  if ((await findFirst()) !== undefined) return;
  const id = await tracker.postComment(issue, body);
  // Two PCs may both poll for a moment. Each keeps the oldest comment.
  if (((await findFirst())?.id ?? id) !== id) await tracker.deleteComment(id);
}

/** Whether text from `source` may appear in a repository. Text from a private one must not reach a public one. */
export async function canQuote({ server, name }: ForgeRepository, source: RepositoryName): Promise<boolean> {
  if (isSameRepository(source, name)) return true;
  const [sourceInfo, targetInfo] = await Promise.all(
    [source, name].map((repository) => nullIfInaccessible(server.repository(repository).host.fetchInfo())),
  );
  return sourceInfo?.isPrivate === false || targetInfo?.isPrivate === true;
}
