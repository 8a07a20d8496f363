/**
 * Matches the URL in a link to an attached file, such as a log. Also matches GitHub's format from before 2024, which
 * contains the repository name: `https://github.com/acme/widgets/files/1/crash.log`, and Gitea's.
 */
const fileUrlPattern =
  /(?<=\]\(|<)https?:\/\/[^\s()<>/]+\/(?:(?:user-attachments|[\w.-]+\/[\w.-]+)\/files\/\d+\/[^\s()<>/]+|(?:[\w.-]+\/)*attachments\/[\da-f-]{36})(?=[)>])/g;

export const findFileUrls = (text: string): readonly string[] => [...new Set(text.match(fileUrlPattern))];

export const replaceFileUrls = (text: string, replacer: (url: string) => string): string =>
  text.replaceAll(fileUrlPattern, replacer);
