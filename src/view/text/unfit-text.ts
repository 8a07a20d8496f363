/** Texts about PCs on which a check fails that passes on another PC, and about the work that such a PC has moved. */
import { pluralize, quoteIfNeeded, sanitizeLine } from '../../base/console-text.ts';
import { inlineCode } from '../../base/lines.ts';
import type { PeerJson } from '../peer-json.ts';
import { joinWords } from './cause-text.ts';
import type { PeerNameLookup } from './task-text.ts';

type UnfitPc = Pick<PeerJson, 'name' | 'cannotTest'>;
type FailingCheck = NonNullable<PeerJson['cannotTest']>[number];

/** As in `cannot test acme/widgets`. Null if the PC can test everything. */
export function cannotTestText({ cannotTest = [] }: UnfitPc): string | null {
  const repositories = [...new Set(cannotTest.map(({ repository }) => repository))];
  return repositories.length === 0 ? null : `cannot test ${joinWords(repositories, 'and')}`;
}

/** As in "`pytest` fails on studio (cannot find libmagic), and passes on tower". */
export function failingCheckText(pcName: string, { check, error, passesOn }: FailingCheck, nameOf: PeerNameLookup) {
  const cause = error === '' ? '' : ` (${error})`;
  return sanitizeLine(`${inlineCode(check)} fails on ${pcName}${cause}, and passes on ${nameOf(passesOn)}`);
}

/** Returns one problem for each repository that the PC cannot test, with its cause and its fix. */
export function describeUnfitPc({ name, cannotTest = [] }: UnfitPc, nameOf: PeerNameLookup): readonly string[] {
  return [...Map.groupBy(cannotTest, ({ repository }) => repository)].flatMap(([repository, [first, ...others]]) => {
    if (first === undefined) return [];
    const more =
      others.length === 0
        ? ''
        : `, as ${others.length === 1 ? 'does' : 'do'} ${pluralize(others.length, 'more check')}`;
    const fix = `Fix that on ${name}, then run \`peer doctor --repo ${quoteIfNeeded(repository)}\` there`;
    return `${failingCheckText(name, first, nameOf)}${more}. Work on ${repository} is now tested on other PCs. ${fix}`;
  });
}
