import { limitList } from '../../base/console-text.ts';
import { withRetries } from '../../base/retry.ts';
import { secrets } from '../../base/secrets/secrets.ts';
import { stripInvisible } from '../../base/text/invisible.ts';
import { sanitizeLineForForge } from '../../base/text/sanitize-for-forge.ts';
import { nullIfFailed } from '../../forge/errors.ts';
import type { Forge } from '../../forge/forge.ts';
import { findTitleMarker } from '../../forge/text/hold-markers.ts';
import type { ReplyPictures } from '../../forge/text/replies.ts';
import type { Job } from '../../protocol/agent.ts';
import { formatIssueLine, parseClosedIssue, takePartOf } from './issue-line.ts';
import { type AgentOutput, formatLeftOut, readLinkedPictures } from './output.ts';
import { findShownPictures, type TextChange } from './present-text.ts';
import {
  type AgentSection,
  formatAgentSection,
  hashOf,
  maxDescriptionLength,
  maxTextLength,
  parseAgentSection,
  sanitizeToFit,
  versionOf,
} from './section.ts';

export interface UpdateDeps {
  readonly job?: Pick<Job, 'task'>;
  readonly forge: Pick<Forge, 'fetchPullText' | 'updatePullText' | 'uploadPicture' | 'removePicture' | 'isPrivate'>;
  /** Whether an agent of this work had lent files or passed secrets. No mask can read a picture. */
  readonly hadSecrets: () => boolean;
  /** The delay before each retry of a request to the forge. */
  readonly backoffMs: readonly number[];
  readonly signal: AbortSignal;
}

/** For the markers, with the addresses of the pictures. */
const markerRoom = 2_000;

export const toPullTitle = (title: string): string => sanitizeLineForForge(secrets.redact(stripInvisible(title)), 250);

export const withNotices = (body: string, notices: readonly string[]): string =>
  [body, ...limitList(notices, 10)].join('\n\n').trim();

/**
 * Puts the agent's title, text and pictures on a pull request. What a person has edited changes only if `isRequested`.
 * Returns a sentence that says why the text stays, or null. A refusal never fails the work, which is already pushed.
 */
export async function updateText(
  deps: UpdateDeps,
  pull: number,
  change: TextChange,
  isRequested: boolean,
): Promise<string | null> {
  const { forge } = deps;
  const stays = (reason: string): string => `The title and the description were not updated: ${reason}.`;
  const fetchSection = async () => {
    const text = await tryRequest(deps, async () => forge.fetchPullText?.(pull));
    return text ? parseAgentSection(text) : null;
  };
  const first = await fetchSection();
  if (first === null) return stays('they could not be read');
  if (first.isEdited && !isRequested) return stays('someone has edited them');
  const uploaded =
    change.body === '' || versionOf(first) !== change.version ? null : await uploadPictures(deps, pull, change, first);
  // Uploads take time.
  const present = uploaded?.uploads.size ? await fetchSection() : first;
  if (present === null) return stays('they could not be read');
  if (versionOf(present) !== change.version)
    return present.isEdited ? stays('someone edited them while the agent was working') : null;
  const { before, after, isMarked, isEdited } = present;
  const room = Math.min(maxTextLength, maxDescriptionLength - markerRoom - before.length - after.length);
  const wantedTitle = change.title === null ? present.title : toPullTitle(change.title);
  const title = findTitleMarker(present.title) === undefined ? wantedTitle : present.title;
  // A reviewer may have found that the change leaves some of its issue undone.
  const issue = isMarked && !deps.job?.task.body.part ? parseClosedIssue(before) : null;
  const own = takePartOf(change.body, issue ?? 0);
  const top =
    issue && own.isPartial ? before.replace(formatIssueLine(issue, false), formatIssueLine(issue, true)) : before;
  const text =
    uploaded === null ? present.text : sanitizeToFit(withNotices(own.text, uploaded.notices), uploaded.addresses, room);
  const section = isMarked
    ? formatAgentSection({ title, text, uploads: (uploaded ?? present).uploads, isEdited })
    : restoreLines(text, present.text);
  const body = [top, section, after].filter(Boolean).join('\n\n');
  const update = async () => forge.updatePullText?.(pull, { body, ...(title !== present.title && { title }) });
  if ((await tryRequest(deps, update)) === null) return stays('the server rejected the change');
  for (const url of present.uploads.values())
    if (!body.includes(url)) await tryRequest(deps, async () => forge.removePicture?.(pull, url));
  return title === wantedTitle ? null : 'The title was not updated, because it blocks the merge.';
}

/** Turns the first line `Closes #N.` into `Part of #N.` A part is done with its pull request, so its line stays. */
export async function markAsPartial(deps: UpdateDeps, pull: number): Promise<void> {
  const { forge, job } = deps;
  const { body = '' } = (await tryRequest(deps, async () => forge.fetchPullText?.(pull))) ?? {};
  const issue = parseClosedIssue(body);
  if (issue === null || job?.task.body.part !== undefined) return;
  const partial = body.replace(formatIssueLine(issue, false), formatIssueLine(issue, true));
  await tryRequest(deps, async () => forge.updatePullText?.(pull, { body: partial }));
}

const tryRequest = <T>({ backoffMs, signal }: UpdateDeps, request: () => Promise<T>): Promise<T | null> =>
  nullIfFailed(withRetries(request, backoffMs, signal));

/** In a person's own description, a line such as `Fixes #3` keeps its effect. */
function restoreLines(text: string, original: string): string {
  const lines = new Set(original.split('\n'));
  return text.replaceAll(/^.+$/gm, (line) => (lines.has(stripInvisible(line)) ? stripInvisible(line) : line));
}

/** Uploads the pictures that an agent's replies link to. `folder` is its output folder. */
export async function attachToReplies(
  deps: UpdateDeps,
  pull: number,
  folder: string | null,
  message: string | null,
): Promise<ReplyPictures> {
  if (folder === null || message === null) return { addresses: new Map(), notices: [] };
  const linked = await readLinkedPictures(folder, message);
  if (linked.pictures.size === 0) return { addresses: new Map(), notices: linked.notices };
  // A reply has its own uploads, because the description removes those that it no longer shows.
  return uploadPictures(deps, pull, { ...linked, body: message }, { text: '', uploads: new Map() });
}

async function uploadPictures(
  deps: UpdateDeps,
  pull: number,
  output: Omit<AgentOutput, 'title'>,
  present: Pick<AgentSection, 'text' | 'uploads'>,
) {
  const { forge } = deps;
  const addresses = findShownPictures(present.text);
  const uploads = new Map([...present.uploads].filter(([, url]) => output.body.includes(url)));
  const notices = [...output.notices];
  const mayUpload = !deps.hadSecrets() || (await tryRequest(deps, async () => forge.isPrivate?.())) === true;
  const reason = mayUpload
    ? 'the server rejected the upload'
    : 'the agent had access to secrets, and this repository is public';
  for (const [target, picture] of output.pictures) {
    const hash = hashOf(picture.bytes);
    const upload = async () => (mayUpload ? forge.uploadPicture?.(pull, picture) : null);
    const url = uploads.get(hash) ?? present.uploads.get(hash) ?? (await nullIfFailed(upload()));
    if (url) {
      addresses.set(target, url);
      uploads.set(hash, url);
    } else notices.push(formatLeftOut(picture.name, reason));
  }
  return { addresses, uploads, notices };
}
