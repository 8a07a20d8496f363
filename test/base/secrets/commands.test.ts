// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are shell commands
import { expect, it } from 'vitest';
import { maskAssignments, toComparableCommand } from '../../../src/base/secrets/commands.ts';

it.each([
  'API_KEY=$STRIPE_KEY_2 make check',
  'API_KEY="${STRIPE_KEY_2}" make check',
  'export API_KEY=$STRIPE_KEY_2; make check',
  'DATABASE_URL=postgres://app:$DB_PASSWORD@localhost/app make check',
])('a reference is no secret: %s', (command) => {
  expect(maskAssignments(command)).toBe(command);
  // What 0.10.0 shares of the same command.
  expect(toComparableCommand(command)).toContain('***');
});

it.each([
  ['API_KEY=s3cr3t-Pa55 make', 'API_KEY=*** make'],
  ["API_KEY='$ecret_Pa55' make", "API_KEY='***' make"],
  ['API_KEY=${KEY:-s3cr3t-Pa55} make', 'API_KEY=*** make'],
  ['API_KEY=s3cr3t$Pa55word make', 'API_KEY=*** make'],
])('a literal stays masked: %s', (command, masked) => {
  expect(maskAssignments(command)).toBe(masked);
});
