/** The repository acme/widgets of the manual's examples, and the agent that solves its issue 7. */

const imports = [
  "import assert from 'node:assert';",
  "import { test } from 'node:test';",
  "import { greet } from './greet.js';",
].join(' ');
const testOf = (name: string, pattern: string): string =>
  `test('${name}', () => assert.match(greet('Ann'), ${pattern}));\n`;

const scripts = { test: 'node --test', lint: 'node --check greet.js' };

export const files = {
  'package.json': JSON.stringify({ name: 'widgets', type: 'module', scripts }),
  'greet.js': "export const greet = (name) => 'Helo, ' + name + '!';\n",
  'greet.test.js': `${imports}\n${testOf('name', '/Ann/')}${testOf('punctuation', '/!$/')}`,
};

export const agent = `echo "export const greet = (name) => 'Hello, ' + name + '!';" > greet.js
cat > spelling.test.js <<'END'
${imports}
${testOf('spelling', '/^Hello/')}END
echo 'Fixed the spelling of the greeting, and added a test.'`;
