const sentence = 'An ordinary sentence has `code`, **strong** words and [a link](docs/a.md).\n\n';

/**
 * How many times as much computing a text takes as an ordinary one of the same length. Only the time of this process
 * counts, so the result depends neither on the speed of the machine nor on what else it does.
 */
export function effortFor(text: string, read: (text: string) => unknown): number {
  const ordinary = sentence.repeat(Math.ceil(text.length / sentence.length));
  // The first time, the code is also compiled.
  read(ordinary);
  return cpuTime(() => read(text)) / cpuTime(() => read(ordinary));
}

/** The least of three runs, because a run may include the compilation of code or the collection of garbage. */
function cpuTime(run: () => unknown): number {
  const times = [1, 2, 3].map(() => {
    const before = process.cpuUsage();
    run();
    const { user, system } = process.cpuUsage(before);
    return user + system;
  });
  return Math.min(...times);
}
