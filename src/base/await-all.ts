/**
 * Like `Promise.all`, but rejects only after every promise has settled. The caller can then safely delete files that
 * the operations use.
 */
export async function awaitAll<Values extends readonly unknown[] | []>(
  values: Values,
): Promise<{ -readonly [Key in keyof Values]: Awaited<Values[Key]> }> {
  await Promise.allSettled(values);
  return Promise.all(values);
}
