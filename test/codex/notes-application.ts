/** A small application, and a feature for it in three parts. */

const app = (routes: string): string => `import { readdirSync, readFileSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';

export function createApp() {
  const db = new DatabaseSync(':memory:');
  for (const name of readdirSync('migrations').sort()) db.exec(readFileSync(\`migrations/\${name}\`, 'utf8'));
  return {
    'POST /notes': ({ text }) => db.prepare('INSERT INTO notes (text) VALUES (?) RETURNING id').get(text),
${routes}
  };
}
`;

const testOf = (name: string, body: string): string => `import assert from 'node:assert';
import { test } from 'node:test';
import { createApp } from '../app.js';

test('${name}', () => {
  const app = createApp();
  app['POST /notes']({ text: 'milk' });
${body}
});
`;

export const application = {
  'package.json': JSON.stringify({ name: 'notes', type: 'module', scripts: { test: 'node --test' } }),
  'migrations/1-notes.sql': 'CREATE TABLE notes (id INTEGER PRIMARY KEY, text TEXT NOT NULL);\n',
  'app.js': app(`    'GET /notes': () => db.prepare('SELECT * FROM notes').all(),`),
  'test/notes.test.js': testOf('lists a note', `  assert.equal(app['GET /notes']().length, 1);`),
};

export const plan = `A note gets the field \`pinned\`. \`POST /pin\` sets it, and \`GET /notes\` lists pinned notes first.

## Part 1: Store and serve pins
Specialty: backend

Add a migration for \`pinned\`, and the route \`POST /pin\`.

## Part 2: Show pinned notes on a page
Specialty: frontend

Add \`public/pinned.html\`, which lists the notes that have \`pinned\`.

## Part 3: Test pins
Specialty: testing
After: 1, 2

Test that a pinned note comes first.`;

export const parts = [
  {
    title: 'Store and serve pins',
    summary: 'A migration adds `pinned`, and `POST /pin` sets it.',
    files: {
      'migrations/2-pins.sql': 'ALTER TABLE notes ADD pinned INTEGER NOT NULL DEFAULT 0;\n',
      'app.js': app(`    'GET /notes': () => db.prepare('SELECT * FROM notes ORDER BY pinned DESC').all(),
    'POST /pin': ({ id }) => db.prepare('UPDATE notes SET pinned = 1 WHERE id = ?').run(id),`),
    },
  },
  {
    title: 'Show pinned notes on a page',
    summary: '`pinned.html` lists the pinned notes.',
    files: {
      'public/pinned.html': `<ul></ul>
<script type="module">
  for (const { text, pinned } of await (await fetch('/notes')).json())
    if (pinned) document.querySelector('ul').appendChild(document.createElement('li')).textContent = text;
</script>
`,
    },
  },
  {
    title: 'Test pins',
    summary: 'A pinned note comes first.',
    files: {
      'test/pins.test.js': testOf(
        'lists a pinned note first',
        `  app['POST /pin'](app['POST /notes']({ text: 'rent' }));
  assert.equal(app['GET /notes']()[0].text, 'rent');`,
      ),
    },
  },
] as const;
