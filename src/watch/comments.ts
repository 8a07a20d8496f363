import { nullIfInaccessible } from '../forge/errors.ts';
import { isSameRepository, type RepositoryName } from '../forge/names.ts';
import type { ForgeRepository } from '../forge/server.ts';

/** Whether text from `source` may appear in a repository. Text from a private one must not reach a public one. */
export async function canQuote({ server, name }: ForgeRepository, source: RepositoryName): Promise<boolean> {
  if (isSameRepository(source, name)) return true;
  const [sourceInfo, targetInfo] = await Promise.all(
    [source, name].map((repository) => nullIfInaccessible(server.repository(repository).host.fetchInfo())),
  );
  return sourceInfo?.isPrivate === false || targetInfo?.isPrivate === true;
}
