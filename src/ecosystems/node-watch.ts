/** A test script for people may wait for changes after its tests. `CI=true` stops only the runners that do so unasked. */

const runners: readonly { readonly watches: RegExp; readonly option: string }[] = [
  { watches: /\bng (?:test|t)\b(?!.*--(?:no-watch|watch[= ]false))/, option: '--watch=false' },
  {
    watches: /\b(?:jest|react-scripts test)\b.* --watch(?:All)?(?:=true)?(?: |$)/,
    option: '--watch=false --watchAll=false',
  },
  { watches: /\bvitest\b.* (?:--watch|-w|watch|dev)(?: |$)/, option: '--run' },
  { watches: /\bmocha\b.* (?:--watch|-w)(?: |$)/, option: '--no-watch' },
  { watches: /\bkarma start\b(?!.*--single-?[rR]un)/, option: '--single-run' },
];

/** Returns the option that makes the script end after one run, if it needs one. It reaches only the last command. */
export function findSingleRunOption(script: string): string | undefined {
  const lastCommand = script.split(/[;&|]/).at(-1) ?? '';
  return runners.find(({ watches }) => watches.test(lastCommand))?.option;
}
