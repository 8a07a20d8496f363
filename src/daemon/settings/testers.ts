import type { AttemptSettings } from '../../agents/settings/attempt-settings.ts';
import { listOtherCommands, resolveRepositorySettings } from '../../agents/settings/repository-settings.ts';
import { canRunTests } from '../../election/placement/authors.ts';
import type { PeerService } from '../../peer/service.ts';
import { testCommandIdOf } from '../../project/settings.ts';
import type { Repository } from '../../protocol/task/repository.ts';
import { namesOf } from '../../protocol/watching/repository-names.ts';
import type { Tester } from '../../view/concerns/answers.ts';
import { noCommand } from '../../view/concerns/objections.ts';

/** Returns the members that take work now, and those that have a test command for the repository. */
export function listTesters(
  repository: Repository,
  settings: AttemptSettings | undefined,
  service: PeerService,
): readonly Tester[] {
  const view = service.view();
  const names = namesOf(repository, view.watches());
  const verify = settings && resolveRepositorySettings(names, settings).verify;
  const own = typeof verify === 'string' ? [{ command: verify, peer: service.self }] : [];
  const authors = [...own, ...listOtherCommands(names, settings?.otherPcs ?? [])];
  const commandByPeer = new Map(authors.map(({ peer, command }) => [peer, testCommandIdOf(command)]));
  const available = view
    .peers()
    .flatMap(({ self, connected, advert }) =>
      (self || connected) && canRunTests(advert, repository) ? advert.peer : [],
    );
  return [...new Set([...commandByPeer.keys(), ...available])].map((peer) => ({
    peer,
    command: commandByPeer.get(peer) ?? noCommand,
    isAvailable: available.includes(peer),
  }));
}
