/** Below five seconds, because two silent waits can follow each other. */
const noticeDelayMs = 2_500;

/** Awaits work of the peer that prints nothing. If that takes long, `text` tells the user what the peer is doing. */
export async function withWaitNotice<T>(text: string, onNotice: (text: string) => void, work: Promise<T>): Promise<T> {
  const timer = setTimeout(() => onNotice(text), noticeDelayMs);
  try {
    return await work;
  } finally {
    clearTimeout(timer);
  }
}
