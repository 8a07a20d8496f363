/** A small web application with Postgres, and a scripted agent that changes its page. */

const workflow = `on: pull_request
jobs:
  test:
    runs-on: ubuntu-latest
    services:
      db:
        image: postgres
        env: { POSTGRES_USER: shop, POSTGRES_PASSWORD: shop }
        ports: ['5432:5432']
    env:
      DATABASE_URL: postgres://shop:shop@localhost/shop
    steps:
      - uses: actions/checkout@v5
      - run: npm run migrate
      - run: npm test
`;

const schema = `drop table if exists mugs;
create table mugs (name text primary key, color text, price integer, stock integer);
insert into mugs values
  ('Clay', '#d9774f', 18, 40), ('Moss', '#5f9470', 19, 3), ('Ocean', '#4a7fb5', 22, 25), ('Honey', '#e3ac3c', 24, 0);
`;

const database = `const { execFileSync } = require('node:child_process');

exports.listMugs = () =>
  JSON.parse(execFileSync('psql', ['-XAtc', 'select json_agg(mugs order by price) from mugs', process.env.DATABASE_URL]));
`;

const page = `const { listMugs } = require('./database');

const card = (mug) => \`
  <article>
    <svg viewBox="0 0 160 100" style="color: \${mug.color}">
      <rect width="160" height="100" fill="currentColor" opacity=".16" />
      <circle cx="102" cy="57" r="12" fill="none" stroke="currentColor" stroke-width="6" />
      <path d="M52 36h48v36a14 14 0 0 1-14 14h-20a14 14 0 0 1-14-14z" fill="currentColor" />
    </svg>
    <p><b>\${mug.name}</b> &euro;\${mug.price}</p>
  </article>\`;

exports.render = () => \`<!doctype html>
  <link rel="stylesheet" href="style.css">
  <h1>Acme Mugs</h1>
  <main>\${listMugs().map(card).join('')}</main>\`;
`;

const style = `body { margin: 0; background: #f3f0ea; color: #292524; font: 14px Inter, sans-serif }
h1 { margin: 0; padding: 10px 16px; background: #292524; color: white; font-size: 15px }
main { display: flex; gap: 14px; padding: 16px }
article { position: relative; flex: 1; overflow: hidden; border-radius: 8px; background: white }
svg { display: block }
p { display: flex; justify-content: space-between; margin: 10px 12px }
`;

const server = `const { readFileSync } = require('node:fs');
const { createServer } = require('node:http');
const { render } = require('./page');

createServer(({ url }, response) => response.end(url === '/style.css' ? readFileSync('style.css') : render()))
  .listen(3000, '127.0.0.1', () => console.log('http://127.0.0.1:3000'));
`;

const testsFor = (...texts: readonly string[]): string => `const test = require('node:test');
const { render } = require('../page');

for (const text of ${JSON.stringify(texts)}) test('shows ' + text, (t) => t.assert.ok(render().includes(text), 'the page lacks "' + text + '"'));
`;

const scripts = { migrate: 'psql -Xqf schema.sql $DATABASE_URL', test: 'node --test' };

export const shopFiles = {
  '.gitea/workflows/ci.yml': workflow,
  '.npmrc': 'update-notifier=false\n',
  'package.json': JSON.stringify({ scripts }),
  'schema.sql': schema,
  'database.js': database,
  'page.js': page,
  'style.css': style,
  'server.js': server,
  'test/page.test.js': testsFor('Clay', 'Moss', 'Ocean', 'Honey'),
};

export const shopAgent = (browser: string): string => `set -e
sed -i 's|<article>|&\${badge(mug)}|' page.js
cat >> page.js <<'END'

function badge({ stock }) {
  if (stock === 0) return '<mark class="gone">Sold out</mark>';
  return stock < 5 ? '<mark>Only ' + stock + ' left</mark>' : '';
}
END
cat >> style.css <<'END'
mark { position: absolute; margin: 8px; padding: 3px 9px; border-radius: 12px }
mark { background: #c2410c; color: white; font-size: 12px; font-weight: 600 }
mark.gone { background: #292524 }
END
cat > test/stock.test.js <<'END'
${testsFor('Only 3 left', 'Sold out')}END
git add --all
git commit --quiet --message 'Show which mugs are running out'

address=$(mktemp -d)/address
mkfifo "$address"
node server.js > "$address" &
read -r url < "$address"
'${browser}' --headless --no-sandbox --disable-background-networking --hide-scrollbars --user-data-dir="$(mktemp -d)" \\
  --window-size=720,208 --force-device-scale-factor=2 --screenshot="$PEER_OUTPUT_DIR/after.png" "$url"
kill $!

cat > "$PEER_OUTPUT_DIR/pull-request.md" <<'END'
# Show which mugs are running out

A mug now gets a badge when its \`stock\` is below five, or when it is sold out. I added a test for each case.

![The shop with both badges](after.png)
END`;
