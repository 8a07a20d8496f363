import { expect, test } from 'vitest';
import { findFileName } from '../../../src/forge/text/attached-files.ts';

const url = 'https://git.test/attachments/0f0f';

test.each([
  [`[a.log](${url}1) and [the spec.pdf](${url})`, url, 'the spec.pdf'],
  [`[this](${url}), also [\`spec.pdf\`](${url})`, url, 'spec.pdf'],
  [`<${url}>`, url, '0f0f'],
  ['[v1.2](https://git.test/files/1/crash.log)', 'https://git.test/files/1/crash.log', 'crash.log'],
])('an attachment in %j keeps its extension', (text, target, name) => expect(findFileName(text, target)).toBe(name));
