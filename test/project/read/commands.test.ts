import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { listCommands } from '../../../src/ecosystems/script.ts';
import { findPublishingCommand, findRole } from '../../../src/project/read/commands/commands.ts';

test.each(
  Object.entries({
    test: [
      'npm test',
      'make lint test',
      'mix coveralls',
      'bundle exec rake spec',
      'uv run pytest -x',
      'CI=1 go test ./... | tee log',
      'sh scripts/tests-start.sh',
      'mvn -B verify',
      'python manage.py test',
      'make integration-test',
      'coverage run -m pytest',
    ],
    other: [
      'createdb shop_test',
      'cp .env.test .env',
      'rails db:test:prepare',
      'npm run migrate:test',
      'RAILS_ENV=test rake assets',
      'dotenv -e .env.test -- knex up',
      'mvn install -DskipTests',
      'export A=test',
    ],
    lint: ['ruff check tests', 'npm run lint', 'tsc --noEmit', 'coverage report'],
    install: ['pip install pytest'],
    docker: ['docker compose run web pytest'],
  }).flatMap(([role, lines]) => lines.map((line) => [line, role])),
)('`%s` has the role %s', (line, role) => {
  expect(listCommands(line, '').map(findRole)).toEqual([role]);
});

test.each(['npx prisma db push', 'npm run db:push', 'drizzle-kit push', 'yarn migrate:deploy'])(
  '`%s` does not publish',
  (line) => {
    expect(findPublishingCommand(line)).toBeUndefined();
    expect(findPublishingCommand(`${line} && git push`)).toBe('git push');
  },
);

test('each command of any script stands where it says', async () => {
  const parts = fc.constantFrom(
    'a',
    ' ',
    '\n',
    '&&',
    '||',
    ';',
    '"',
    '$(',
    ')',
    'if ',
    'then ',
    'fi',
    '<<E',
    'cd ',
    'é😀',
  );
  await fc.assert(
    fc.property(fc.string({ unit: parts }), (script) =>
      listCommands(script, '').every(({ start, text }) => script.startsWith(text, start)),
    ),
  );
});
