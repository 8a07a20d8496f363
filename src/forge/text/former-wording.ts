/**
 * The mesh edits a comment whose text differs from the wanted one. An update must not make it edit every recent comment,
 * so a text that differs only by these phrases counts as the same. When you reword a comment that `MeshComments` keeps
 * current, or the issue of a part, add the released phrase here. Comments with `isFinal` need no entry.
 */
const rewordings: readonly (readonly [former: string | RegExp, present: string])[] = [
  // The progress comment.
  ['** has done a part of this issue', '** finished part of this issue'],
  ['For the next part, comment', 'To start work on the rest, comment'],
  [
    'close this one when you are ready. Issues that it blocks do not wait for that.',
    'close this issue yourself when you are ready. Issues that depend on it can start without that.',
  ],
  ['** has published work', '** has pushed changes'],
  [', but it removes tests: ', ', but the change removes tests: '],
  [', but its checks fail: ', ', but the checks fail: '],
  ['Its last commit is not checked by the mesh.', 'The latest commit has not been tested by issue-mesh.'],
  ['A request for a change waits for its turn.', 'A requested change is waiting for an agent.'],
  ['put the label on again or comment `/peer`.', 'comment `/peer` or re-add the label.'],
  ['stopped: a person has taken the work over.', 'stopped, because someone took over the work.'],
  ['** stopped, together with #', '** stopped, together with the parent issue #'],
  ['** has changed nothing', '** made no changes'],
  ['To go on, ', 'To continue, '],
  ['`/peer` and what to do.', '`/peer` followed by your instructions.'],
  ['** waits for a ', '** is waiting for a '],
  ['** waits until more PCs are on: ', '** is waiting for more PCs to come online. '],
  ['** waits, because no PC can take it now: ', '** is waiting, because no PC can take the task right now. '],
  [/(`peer task \w+`) says why\./g, 'For details, run $1.'],
  ['Its agent knows what people have said since.', 'The agent has received the comments posted since then.'],
  // Its sentence about the merge, from `view/text/merge-text.ts`.
  ['you: it needs ', 'you: the pull request needs '],
  ['you: merge it, or', 'you: merge the pull request, or'],
  ['read its changes to old tests, then merge it', 'review the edits to existing tests, then merge the pull request'],
  [
    'its base branch moves faster than the checks, so pause the pushes or merge it',
    'the base branch changes before the checks can finish, so pause pushes to that branch or merge the pull request',
  ],
  ['you: the forge refuses', 'you: the server refused the merge'],
  [', so merge it yourself.', ', so merge the pull request yourself.'],
  ['CI fails, so fix it or run it again', 'CI failed, so fix the failure or rerun the job'],
  // Notices and findings.
  ['. Its agent says:', '. The agent says:'],
  ['**This no longer needs you.**', '**No action is needed anymore.**'],
  ['on the page or in a terminal', 'on the web page or in a terminal'],
  ['Earlier: **issue-mesh**', 'Original message: **issue-mesh**'],
  [
    'To approve it, comment `/peer approve`. Any other comment that starts with `/peer` corrects it.',
    'To approve the plan, comment `/peer approve`. To change the plan, comment `/peer` followed by your feedback.',
  ],
  ['your next comment counts without it.', 'your next comment counts as the answer even without `/peer`.'],
  [/Once the cause is removed, (`peer retry \w+`) publishes it\./g, 'To publish it, fix the cause and then run $1.'],
  [/`\. Or (push your own commit|write another review)\./g, '`. You can also $1.'],
  // A plan with parts, from `view/text/parts-text.ts`.
  [
    /Each of its (\d+) parts becomes an issue, with a pull request of its own/g,
    'Each of the $1 parts gets its own issue and pull request',
  ],
  [/(\d) run at once\./g, '$1 start at the same time.'],
  [
    'The watch has no budget, so there is no limit on what they cost together',
    'No budget is set for this repository, so the total cost has no limit',
  ],
  ['- Together they may cost ', '- The total budget is '],
  ['and for a last agent that looks for gaps', 'and the same for a final check that nothing is missing'],
  // The issue of a part, and the list of parts.
  [
    'The mesh starts it by itself, with the approved words. To add to them,',
    'issue-mesh starts this part automatically, with the text that was approved. To add to that text,',
  ],
  ['** builds this issue in parts.', '** is building this issue in parts.'],
  [
    '`/peer stop` stops them all. Other words after `/peer` go to their agents.',
    'To stop all parts, comment `/peer stop`. To guide their agents, comment `/peer` followed by your instructions.',
  ],
  ['** starts no more parts', '** will not start any more parts'],
  ['To go on with them,', 'To continue with the parts,'],
  ['A last agent looks for what they have missed.', 'A last agent is checking whether anything is still missing.'],
  ['| waits for ', '| waiting for '],
  ['| to review', '| ready for review'],
  ['| given up', '| skipped'],
  ['** its agent asks', '** its agent has a question'],
  ['** it has failed', '** its task failed'],
  ['** its agent has changed nothing', '** its agent made no changes'],
  ['With its plan, this issue has cost', 'Total cost, including the plan:'],
  ['\nSaid with the approval:\n', '\nInstructions given with the approval:\n'],
];

/** Returns a text of an older version as this version would have worded it. Use it only to compare texts. */
export const toPresentWording = (text: string): string =>
  rewordings.reduce((result, [former, present]) => result.replaceAll(former, present), text);
