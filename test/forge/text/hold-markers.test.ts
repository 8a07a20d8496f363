import { expect, test } from 'vitest';
import { findTitleMarker } from '../../../src/forge/text/hold-markers.ts';

test.each([
  ['WIP: Change the cart', 'WIP:'],
  ['Blocked: change the cart', 'Blocked:'],
  ['On hold : change the cart', 'On hold :'],
  ['Don’t merge: fix: the cart', 'Don’t merge:'],
  ['[DO NOT MERGE] Change the cart', '[DO NOT MERGE]'],
  ['fix: change the cart [do-not-merge]', '[do-not-merge]'],
  ['[cart][wip] Change it', '[wip]'],
  ['Change the cart[WIP]', '[WIP]'],
  ['WIP change the cart', 'WIP'],
  ['🚧 WIP - change the cart', 'WIP'],
  ['DO NOT MERGE until Monday', 'DO NOT MERGE'],
])('the title %j blocks the merge', (title, marker) => expect(findTitleMarker(title)).toBe(marker));

test.each([
  'Blocked users can still log in',
  'Blocked users: show a message',
  'Do not merge equal cart lines',
  'Hold the lock longer',
  'WIPE the cache',
  'Show the WIP limit',
  'fix(hold): round the sum',
  'fix: blocked users can log in',
  '[blocked users] Show a message',
  'Read state[blocked] once',
  'Hold::release leaks',
])('the title %j does not', (title) => expect(findTitleMarker(title)).toBeUndefined());
