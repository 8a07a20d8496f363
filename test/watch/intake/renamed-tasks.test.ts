import { expect, test } from 'vitest';
import { underCurrentNames } from '../../../src/watch/mesh/renamed.ts';
import { FakeService, makeView } from '../../peer/control/fake-service.ts';

test('a task of another forge is not taken for one of the repository with the same name', () => {
  const service = new FakeService();
  const repository = { type: 'github', owner: 'acme', name: 'widgets' } as const;
  const server = 'gitea.example.org';
  const onGitea = makeView('On Gitea', {}, { repository: { ...repository, server } });
  for (const view of [makeView('On GitHub', {}, { repository }), onGitea]) service.views.set(view.task.id, view);
  const titlesOn = (id?: string) =>
    underCurrentNames(service, id)
      .tasks()
      .map(({ task }) => task.body.title);
  expect([titlesOn(), titlesOn(server)]).toEqual([['On GitHub'], ['On Gitea']]);
  expect(underCurrentNames(service, undefined).task(onGitea.task.id)).toBeNull();
});
