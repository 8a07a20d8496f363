import { describe, expect, test } from 'vitest';
import { classifyIntent } from '../../../src/watch/intake/command-intent.ts';

/** One line each, as people type them after `/peer`. */
const lines = (text: string): readonly string[] => text.trim().split(/\n */);

const work = lines(`
  fix it
  Fix this please
  go ahead
  work on this
  take this one
  do it
  please
  retry
  try again
  Add tests
  Also, add a test
  fix the typo in the README
  use the new client
  dark mode
  AbortError: the upload still fails
  Stopwatch: the seconds jump
  CancellationToken leaks
  bump lodash
  French translation
  typo: "recieve" should be "receive"
  please add a test for the parser
  Can you add a French translation?
  could you look at the failing login tests?
  The dialog says "Really delete?"
  The login page is slow
  use \`fetch\` instead of axios
  add paging like #12, but for the API
  I want a button that exports the table as CSV
  retry failed uploads three times
  retry with the new client
  Status page returns 500 for new users
  run the tests
  fix the logs
  Delete unused files
  Corrige la traduction française
  Bitte die Übersetzung korrigieren
  修复登录页面的错误
  ログインページのエラーを直してください
`);

const stops = lines(`
  cancel
  Cancel it
  cancel this please
  STOP!!!
  **stop**
  _cancel_
  \`cancel\`
  abort please
  please stop
  stop immediately
  stop working on this
  stop the agent
  cancel the task
  cancel, I'll do it myself
  stop, wrong issue
  stop: wrong issue
  Stop. This was a mistake.
  stop because the issue is outdated
  could you please stop working on this?
  ok, cancel
  I want to cancel this
  kill it
  cancle
  stpo
  cancl the task
  abbrechen
  bitte abbrechen
  arrête ça s'il te plaît
  annuler
  cancelar por favor
  отмена
  取消
  请停止
  停止してください
`);

const vague = lines(`
  never mind, I already fixed it by hand yesterday
  actually never mind, I already fixed it by hand yesterday
  nvm, I already fixed it by hand yesterday
  scratch that - Bob has a better idea for the parser
  cancel this pull request and close the ticket
  wait until the refactoring is merged
  stop the agent from touching the parser
  Cancel the subscription when the user logs out
  cancel this timer when the component unmounts
  Cancel button does nothing on mobile
  Cancel and Save buttons overlap
  Cancelled orders are still shown in the list
  stop using the old client
  Stop all animations when the tab is hidden
  Stop logging passwords in the debug output
  Stopping the server prints a stack trace
  abort the upload if the file is too large
  Abort when the disk is full
  kill the child processes when the server stops
  pause the video when its tab is hidden
  Wait for the database before the server starts
  When I click Save, nothing happens
  Skip the slow tests on Windows
  don't use jQuery in the client
  Never send the token in the URL
  no emojis in commit messages please
  Thanks, looks good. Now add a test for empty input
  like #12, but for the API
  retyr
  retyr please
  cancel the last task
  cancel the task I started by mistake
  cancel this timer
  stop wasting my money
  stop right now
  don't start yet
  please don't
  not now
  never mind
  nevermind
  wait
  wait until I have reviewed it
  hold off until Monday
  no thanks
  thanks for the quick fix
  lgtm
  pause
  undo that
  merge it
  forget it
  delete the task
  end this task
  abandon the task
  revert the work
  close this issue
  disable the agent
  leave it alone
  skip this one
  show logs
  show the log
  list tasks
  logs 7
  task 7
  cost
  why is it failing
  what happened
  help
  logs
  status
  status?
  what is the status?
  are you done?
  any update?
  how long will this take?
  detener por favor
  hör auf
  51
  ?
  🛑
`);

describe('after `/peer`', () => {
  test.each(work)('%j starts work', (line) => {
    expect(classifyIntent(line)).toMatchObject({ type: 'start', isVague: false });
  });

  test.each(stops)('%j stops it', (line) => {
    expect(classifyIntent(line)).toMatchObject({ type: 'stop', isVague: false });
  });

  test.each(vague)('%j is not clear', (line) => {
    expect(classifyIntent(line)).toMatchObject({ isVague: true });
  });

  test.each(['I changed my mind, stop', 'wrong repo, stop', 'No. Cancel the task please'])(
    '%j may call the work off, so it starts nothing, and answers no question',
    (line) => expect(classifyIntent(line)).toMatchObject({ type: 'stop', isVague: true }),
  );

  test.each(['', 'please', 'continue', 'Retry!', 'go on', 'restart the task'])(
    '%j says nothing about what to do',
    (line) => {
      expect(classifyIntent(line)).toMatchObject({ type: 'start', isBareCommand: true });
    },
  );
});
