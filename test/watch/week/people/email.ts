const quote = `On Mon, Jun 1, 2026 at 9:00 AM mesh ***@***.***> wrote:

> To end the work, comment:
>
> /peer stop
>
> —
> Reply to this email directly, view it on GitHub, or unsubscribe.`;

const signatures = ['', '\n\n-- \nAnna Berg\nAcme Widgets', '\n\nSent from my iPhone'];

/** A reply by e-mail, as the forge shows it. `variant` is any whole number. */
export const asEmail = (words: string, variant: number): string =>
  `${words}\n\n${quote}${signatures[variant % signatures.length]}`.replaceAll('\n', '\r\n');

/** What the person has typed. */
export const ownWordsOf = (body: string): string => body.split('\r\n\r\nOn Mon,')[0] ?? body;
