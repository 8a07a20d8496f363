/** Matches the URL of a pasted image and captures its random id: GitHub's forms since and before 2024, and Gitea's. */
const imageUrlPattern =
  /(?:\/user-attachments\/assets\/|\/assets\/\d+\/|^https:\/\/user-images\.githubusercontent\.com\/\d+\/|(?:^|\/)attachments\/)([\da-f-]{1,60})(?:\.\w{3,4})?$/i;

/**
 * Returns the placeholder for an image in a task's text. The placeholder contains only the image id: a full URL could
 * carry instructions to the agent that no user has seen.
 */
export function toImagePlaceholder(url: string): string {
  const id = imageUrlPattern.exec(url)?.[1];
  return id === undefined ? '[image]' : `[image ${id}]`;
}

const placeholderPattern = /\[image ([\da-f-]{1,60})\]/gi;

export const findImageIds = (text: string): readonly string[] => [
  ...new Set([...text.matchAll(placeholderPattern)].flatMap(([, id]) => id ?? [])),
];

export const replaceImagePlaceholders = (text: string, replacer: (id: string) => string): string =>
  text.replaceAll(placeholderPattern, (_, id: string) => replacer(id));
