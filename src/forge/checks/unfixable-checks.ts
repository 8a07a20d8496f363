/** Recognizes the CI failures that no commit can fix. */
import type { FailureDetails, PullCheck } from '../reviews.ts';

/**
 * Matches checks that validate a pull request's metadata, such as its title. The API does not say what a check
 * validates, so the pattern looks at names and error messages.
 */
const metadataCheckPattern =
  /\b(?:PR|pull[ _-]?request)(?:'s)?[ _-]+(title|description|body|label|checklist|milestone)s?\b|\bsemantic[ _-](?:PR|pull)\b/i;
const metadataCheckNamePattern =
  /^(?:(?:check|lint|validate|required?)[ _-])?(title|label)s?(?:[ _-](?:check|lint))?$/i;

/** The exact messages of GitHub's artifact storage and of Vercel. A test may print any words about a quota. */
const quotaPattern =
  /^(?:##\[error\])?(?:(?:Failed to CreateArtifact: |Create Artifact Container failed: )?Artifact storage quota has been hit|Deployment rate limited|Resource is limited - try again)/;

/**
 * Returns why no commit can fix a check: `start` if it never started, `quota` if its service's quota is used up, or the
 * pull request field that it examines. Returns null if a commit may fix it.
 */
export function findUnfixableCause({
  name,
  step: failedJobStep,
  outputText,
  log,
  hasNoSteps,
  hasLaterFailure,
}: PullCheck & FailureDetails): string | null {
  // A check from another service never has steps. Its output text tells it apart from a job that never started.
  if (hasNoSteps && outputText === '') return 'start';
  const errors = (log ?? '').split('\n').filter((line) => line.startsWith('##[error]'));
  const messages = errors.length > 0 ? errors : [outputText];
  if (!hasLaterFailure && messages.every((message) => quotaPattern.test(message))) return 'quota';
  const match =
    metadataCheckNamePattern.exec(name) ??
    metadataCheckPattern.exec([name, failedJobStep, outputText.split('\n', 1)[0], ...errors].join('\n'));
  return match && (match[1] ?? 'title').toLowerCase();
}
