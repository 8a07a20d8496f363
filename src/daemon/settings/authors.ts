import type { AttemptSettings } from '../../agents/settings/attempt-settings.ts';
import { listOtherCommands, resolveRepositorySettings } from '../../agents/settings/repository-settings.ts';
import { canRunTests } from '../../election/placement/authors.ts';
import type { PeerService } from '../../peer/service.ts';
import { testCommandIdOf } from '../../project/settings.ts';
import type { Repository } from '../../protocol/task/repository.ts';
import { namesOf } from '../../protocol/watching/repository-names.ts';
import type { Author } from '../../view/author-wait.ts';

/** Returns the members that have a test command for the repository, including this PC. */
export function listAuthors(
  repository: Repository,
  settings: AttemptSettings,
  service: PeerService,
): readonly Author[] {
  const view = service.view();
  const names = namesOf(repository, view.watches());
  const { verify } = resolveRepositorySettings(names, settings);
  const own = typeof verify === 'string' ? [{ command: verify, pc: service.name, peer: service.self }] : [];
  return [...own, ...listOtherCommands(names, settings.otherPcs)].map(({ command, pc, peer }) => ({
    peer,
    name: pc,
    command: testCommandIdOf(command),
    isAvailable: view
      .peers()
      .some(
        ({ self, connected, advert }) => advert.peer === peer && (self || connected) && canRunTests(advert, repository),
      ),
  }));
}
