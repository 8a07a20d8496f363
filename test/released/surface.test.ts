import { Command } from 'commander';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { linesOf } from '../../scripts/surface/commands.ts';
import { linesOfRoute } from '../../scripts/surface/http.ts';
import { accepted, answered, toJsonSchema } from '../../scripts/surface/json-schema.ts';
import { brokenIn, howToGoOn, released } from '../../scripts/surface/record.ts';
import { surface } from '../../scripts/surface/surface.ts';
import type { Route } from '../../src/peer/control/routes.ts';
import { createChoiceParser } from '../../src/peer/home/settings/flag-parsers.ts';

describe('what programs can rely on', () => {
  it('is all still there', async () => {
    expect(brokenIn(await surface(), released()), howToGoOn).toEqual([]);
  });

  it('is in surface.txt: `npm run docs` adds what is new', async () => {
    expect(brokenIn(released(), await surface())).toEqual([]);
  });
});

describe('the comparison notices', () => {
  const flags = (change: (command: Command) => Command): readonly string[] =>
    linesOf(change(new Command('peer').argument('<id>')), 'peer');
  const json = (command: Command): Command => command.option('--json');
  const order =
    (...words: readonly string[]) =>
    (command: Command) =>
      command.option('--order <o>', '', createChoiceParser(words));

  const route = (method: Route['method'], path: string, more: Partial<Route> = {}): readonly string[] =>
    linesOfRoute({ method, path, summary: '', response: { Task: z.unknown() }, ...more });

  const sent = (schema: z.ZodType): readonly string[] => accepted('Request', toJsonSchema(schema));
  const got = (schema: z.ZodType): readonly string[] => answered('Answer', toJsonSchema(schema));
  const text = z.string();

  it.each<[what: string, before: readonly string[], after: readonly string[], gone: readonly string[]]>([
    ['a removed flag', flags(json), flags((command) => command), ['peer --json']],
    ['a renamed flag', flags(json), flags((command) => command.option('--as-json')), ['peer --json']],
    [
      'a flag without its short form',
      flags((one) => one.option('-f, --follow')),
      flags((one) => one.option('--follow')),
      ['peer -f = --follow'],
    ],
    ['a flag that needs a value now', flags(json), flags((command) => command.option('--json <how>')), ['peer --json']],
    [
      'a flag that must be given now',
      flags(json),
      flags((command) => json(command).requiredOption('--repo <r>')),
      ['peer works with 1 arguments'],
    ],
    ['a removed value of a flag', flags(order('up', 'down')), flags(order('up')), ['peer --order = down']],
    [
      'an argument that must be given now',
      flags((one) => one.argument('[more]')),
      flags((one) => one.argument('<more>')),
      ['peer works with 1 arguments'],
    ],

    [
      'a removed route',
      [...route('GET', '/a'), ...route('GET', '/b')],
      route('GET', '/a'),
      ['GET /b answers 200 Task'],
    ],
    ['a renamed route', route('GET', '/a'), route('GET', '/b'), ['GET /a answers 200 Task']],
    [
      'another status',
      route('POST', '/a'),
      route('POST', '/a', { successStatuses: [202] }),
      ['POST /a answers 200 Task'],
    ],

    [
      'a removed field of an answer',
      got(z.object({ id: text, by: text })),
      got(z.object({ id: text })),
      ['Answer.by: string, always'],
    ],
    [
      'a renamed field of an answer',
      got(z.object({ by: text })),
      got(z.object({ author: text })),
      ['Answer.by: string, always'],
    ],
    [
      'a field that may be null now',
      got(z.object({ by: text })),
      got(z.object({ by: text.nullable() })),
      ['Answer.by: string, always'],
    ],
    [
      'a field that may be missing now',
      got(z.object({ by: text })),
      got(z.object({ by: text.optional() })),
      ['Answer.by: string, always'],
    ],
    ['a removed value of an answer', got(z.enum(['up', 'down'])), got(z.enum(['up'])), ['Answer = "down"']],
    ['a renamed value of an answer', got(z.enum(['up', 'down'])), got(z.enum(['up', 'below'])), ['Answer = "down"']],

    [
      'a removed field of a request',
      sent(z.object({ by: text.optional() })),
      sent(z.object({})),
      ['Request.by: string'],
    ],
    ['a field that a request needs now', sent(z.object({})), sent(z.object({ by: text })), ['Request needs nothing']],
    ['a lower limit', sent(text.max(9)), sent(text.max(5)), ['Request: string, maxLength 9']],
    ['a removed value of a request', sent(z.enum(['up', 'down'])), sent(z.enum(['up'])), ['Request = "down"']],
  ])('%s', (_, before, after, gone) => {
    expect(brokenIn(after, before)).toEqual(gone);
  });

  it.each<[what: string, before: readonly string[], after: readonly string[]]>([
    ['a flag', flags((command) => command), flags(json)],
    ['a value of a flag', flags(order('up')), flags(order('up', 'down'))],
    ['an argument that may be left out', flags((one) => one), flags((one) => one.argument('[more...]'))],
    ['a field of an answer', got(z.object({ id: text })), got(z.object({ id: text, by: text }))],
    ['a value of an answer', got(z.enum(['up'])), got(z.enum(['up', 'down']))],
    [
      'a field that a request may have',
      sent(z.object({ id: text })),
      sent(z.object({ id: text, by: text.optional() })),
    ],
    ['a type that a request may have', sent(text), sent(z.union([text, z.int()]))],
  ])('nothing wrong in %s more', (_, before, after) => {
    expect(brokenIn(after, before)).toEqual([]);
    expect(after.length).toBeGreaterThan(before.length);
  });
});
