import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { wayOutText } from '../../../src/view/text/checks/test-problem-text.ts';

test.each(['acme/widgets', '/home/anna/My Projects/shop', "/srv/anna's $HOME; echo"])(
  'the advice for %s can be pasted into a shell',
  (repository) => {
    const command = wayOutText(repository).replace(/^run `(.*)`$/, '$1');
    const words = execFileSync('sh', ['-c', `printf '%s\\n' ${command}`], { encoding: 'utf8' });
    expect(words.trimEnd().split('\n')).toEqual(['peer', 'doctor', '--repo', repository, '--fix']);
  },
);
