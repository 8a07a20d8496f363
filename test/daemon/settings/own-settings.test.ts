import { expect, it } from 'vitest';
import { toSharedSettings } from '../../../src/daemon/settings/own-settings.ts';

it('a PC shares no secret, no local folder, and no setting beyond those that other PCs obey or list', () => {
  const key = 'API_KEY=9f8e7d6c5b4a39281706';
  const config = {
    verify: { 'acme/app': `${key} TZ=UTC make check`, '/home/me/app': 'make' },
    setup: {
      'acme/app': 'bundle config gems.example.org ada:hunter2 && bundle',
      'acme/web': false as const,
      '/home/me/app': 'make',
    },
    lend: { 'acme/app': { '.env': '~/private/.env' } },
    notify: 'https://ntfy.example/my-topic',
    passEnv: ['DATABASE_URL'],
    model: 'opus',
  };
  expect(toSharedSettings(config, ['codex'], [])).toEqual({
    verify: { 'acme/app': 'API_KEY=*** TZ=UTC make check' },
    lend: { 'acme/app': ['.env'] },
    planReservePercent: null,
    agents: ['codex'],
    specialists: [],
    listed: { model: 'opus', setup: { 'acme/app': expect.stringMatching(/^sha256:[\da-f]{16}$/), 'acme/web': false } },
  });
});
