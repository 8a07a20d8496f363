/** The prompts of `peer inbox`, in a real terminal. */
import { afterEach, beforeEach, expect } from 'vitest';
import { testOnLinux } from '../../support/system/linux.ts';
import { TerminalRun } from '../../support/system/terminal.ts';
import { asks, InboxPeer } from '../inbox/peer.ts';

let peer: InboxPeer;
beforeEach(async () => {
  peer = new InboxPeer();
  peer.add(1, asks('Which green?'));
  await peer.serve();
});
afterEach(() => peer[Symbol.asyncDispose]());

const keyPrompt = /\[q\]uit\?\n*$(?![\s\S])/;

testOnLinux('Ctrl-Z suspends at the question and in a text, and `fg` goes on', async () => {
  const after = 'echo "stop 1"; read line; fg; echo "stop 2"; read line; fg; echo "exit=$?"';
  await using run = new TerminalRun('inbox', { PEER_HOME: peer.world.home }, after);
  await run.shows(keyPrompt);
  run.press('\x1a');
  await run.shows(/^stop 1\n*$(?![\s\S])/m);
  run.press('\r');
  await run.shows(keyPrompt);
  run.press('a');
  await run.shows(/^>$/m);
  run.press('Lime');
  await run.shows(/^> Lime$/m);
  run.press('\x1a');
  await run.shows(/stop 2$/m);
  run.press('\r');
  await run.shows(/stop 2\n[\s\S]*^> Lime$/m);
  run.press(' green.\r');
  await run.shows(/exit=0/);
  expect(peer.replies).toMatchObject([{ answer: 'Lime green.' }]);
});

testOnLinux('Ctrl-C at the prompt and in the editor sends nothing, and loses nothing', async () => {
  // `cat` prints the word itself, so Ctrl-C cannot come before it runs.
  const EDITOR = 'edit() { echo "Not mint." >> "$1"; echo editing | cat - /dev/tty; }; edit';
  await using run = new TerminalRun('inbox', { PEER_HOME: peer.world.home, EDITOR }, 'echo "exit=$?"');
  await run.shows(keyPrompt);
  run.press('a');
  await run.shows(/^>$/m);
  run.press('Lime.\x03');
  await run.shows(/^> Lime\.\n\[a\]nswer/m);
  run.press('a');
  await run.shows(/> Lime\.\n*$(?![\s\S])/);
  run.press('\x07');
  await run.shows(/^editing$/m);
  run.press('\x03');
  await run.shows(/^> Lime\.\n> Not mint\.$/m);
  expect(peer.replies).toEqual([]);
  run.press('\r');
  await run.shows(/exit=0/);
  expect(peer.replies).toMatchObject([{ answer: 'Lime.\nNot mint.' }]);
});
