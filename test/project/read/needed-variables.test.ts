// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are shell commands
import { expect, test } from 'vitest';
import { listNeededVariables } from '../../../src/project/read/commands/needed-variables.ts';

test.each<[string, readonly string[]]>([
  ['API_KEY=$KEY make check', ['KEY']],
  ['KEY=$KEY make check --token "${TOKEN}" --again $KEY', ['KEY', 'TOKEN']],
  [`echo "it's $KEY, isn't it"`, ['KEY']],
  ['export KEY=$MY_KEY; make check KEY=$KEY', ['MY_KEY']],
  ["awk '{ print $NF }' a.txt && echo \\$KEY", []],
  ['make check JOBS=${JOBS:-2} || exit $?', []],
  ['PYTHONPATH=src:$PYTHONPATH pytest', []],
  ['export NODE_OPTIONS="${NODE_OPTIONS} --no-warnings"; API_KEY="$KEY" npm test', ['KEY']],
  ['TOKEN="Bearer $TOKEN" make check', ['TOKEN']],
  ['export KEY="$KEY"; make check', ['KEY']],
  ['KEY=$KEY LD_LIBRARY_PATH=lib:$LD_LIBRARY_PATH make check', ['KEY']],
  ['for name in a b; do make -C $name; done', []],
  ['ls | while read -r first name; do make -C $name; done', []],
  ['env PYTHONPATH=src:$PYTHONPATH pytest', []],
  ['make check # needs $KEY', []],
  [`make check NOW="$(date -d "$DAY" '+%s $F')"`, ['DAY']],
  ["cat > settings <<'END'\n$NAME\nEND\ncat > key <<END\n$KEY\nEND", ['KEY']],
  ['echo KEY=unset; make check "$KEY"', ['KEY']],
  ['set -a; . ./.env; API_KEY=$KEY make check', []],
  ['eval "$(cat .env)" && API_KEY=$KEY make check', []],
])('`%s` needs the variables %j', (line, expected) => {
  expect(listNeededVariables(line)).toEqual(expected);
});
