/** Forty comments of the kinds that people write in reviews. */
export const prose: readonly string[] = `
Nice. Now update the README too.
don't use lodash here
When the list is empty, return null
Why is this a class?
nit: trailing comma
Thanks! One more thing: the changelog.
No need for a new dependency.
Not sure that this handles UTC, can you check?
What happens if the file is missing?
How about a map instead?
Where is this called from?
Never log the token.
Wait for the lock before you write.
Stop logging the whole request.
Cancel the timer on unmount.
Abort if the disk is full
Kill the child process too.
Skip this test on Windows.
Leave the public API as it is.
Ignore my last remark, the name is fine.
Undo the formatting changes.
Hold on, this breaks the importer.
never mind, I fixed it by hand
Stop. Use the existing helper instead.
LGTM, but squash the two migrations
typo
rebase
same here
yes
A
2
do it
is this done?
👎
s/recieve/receive/
Could this be a constant?
+1 to what Bob said
Bitte nicht die Tests löschen.
Para listas vacías, devuelve null.
这里为什么要加锁？
`
  .trim()
  .split('\n');
