/** The status page's CSS. Assets are inlined, so that an open page keeps working while issue-mesh is updated. */
export const pageStyle = `
:root { color-scheme: light dark; --dim: #6b7280; --line: #8883; --act: #c62828; --warn: #9a6700; --good: #1a7f37 }
@media (prefers-color-scheme: dark) { :root { --dim: #9aa3af; --act: #ff7b72; --warn: #e3b341; --good: #56d364 } }
* { box-sizing: border-box }
body { margin: 0 auto; max-width: 60rem; padding: 1rem; font: 16px/1.4 system-ui, sans-serif; overflow-wrap: anywhere }
header { display: flex; flex-wrap: wrap; gap: .25rem 1rem; align-items: baseline }
h1 { font-size: 1.25rem; margin: 0 }
h2 { font-size: 1rem; margin: 1.5rem 0 .25rem }
ul { list-style: none; margin: 0; padding: 0 }
li { border-top: 1px solid var(--line); padding: .5rem 0; display: flex; flex-wrap: wrap; gap: 0 1rem }
li > :first-child { flex: 1 1 18rem }
li > :last-child { flex: 0 1 auto; max-width: 100% }
@media (max-width: 40rem) { li { display: block } li > * { display: block } }
a { color: inherit }
button { font: inherit; padding: .5rem 1rem }
.act { color: var(--act) } .warn { color: var(--warn) } .good { color: var(--good) } .quiet, .dim { color: var(--dim) }
.away main { opacity: .5 }
.away::before { content: "No connection to the PC. This is how it was:" }
`;

/**
 * The status page's script. Reloads the status after each server event, and at least every 10 s. Reconnects when the
 * page becomes visible or the stream times out, because a phone that wakes from sleep may hold a dead connection.
 *
 * In the script, `lose` marks the page as disconnected, `dueAt` is when the stream times out, and `isDue` means that a
 * reload is already scheduled.
 */
export const pageScript = `
const main = document.querySelector('main');
const pause = (ms) => new Promise((done) => setTimeout(done, ms));
const lose = () => document.body.classList.add('away');
let connection;
let dueAt;
let isDue = false;
async function refresh(signal) {
  if (isDue) return;
  isDue = true;
  await pause(300);
  isDue = false;
  const answer = await fetch('/page/now', { signal });
  if (answer.status === 401) return location.reload();
  if (answer.ok) main.innerHTML = await answer.text();
}
async function follow(signal) {
  const answer = await fetch('/page/events', { signal });
  if (answer.status === 401) return location.reload();
  if (!answer.ok) throw new Error(answer.statusText);
  const reader = answer.body.getReader();
  for (let end = false; !end; end = (await reader.read()).done) {
    await refresh(signal);
    document.body.classList.remove('away');
    dueAt = Date.now() + 25000;
  }
}
setInterval(() => {
  if (Date.now() < dueAt) return;
  lose();
  connection.abort();
}, 1000);
document.addEventListener('visibilitychange', () => document.hidden || connection.abort());
for (;;) {
  connection = new AbortController();
  dueAt = Date.now() + 10000;
  await follow(connection.signal).catch(() => {});
  if (connection.signal.aborted) continue;
  lose();
  await pause(3000);
}
`;
