import { type Runtime, Session } from 'node:inspector';

/**
 * The number of entries in each collection that an object holds, however deep, by class and field: `Seats.#seats`. It
 * reads private fields as a debugger does. So the product needs no counters, and no collection can be forgotten.
 */
export function heldBy(root: object): Readonly<Record<string, number>> {
  const held: Record<string, number> = {};
  const seen = new Set<unknown>();
  const visit = (value: unknown, field: string): void => {
    if (typeof value !== 'object' || value === null || seen.has(value)) return;
    seen.add(value);
    const entries = value instanceof Map ? [...value.values()] : value instanceof Set ? [...value] : value;
    if (Array.isArray(entries)) {
      held[field] = (held[field] ?? 0) + entries.length;
      for (const entry of entries) visit(entry, field);
      return;
    }
    const { name } = value.constructor;
    const isPlain = name === 'Object';
    for (const [key, one] of [...Object.entries(value), ...(isPlain ? [] : privateFieldsOf(value))])
      visit(one, isPlain ? field : `${name}.${key}`);
  };
  visit(root, '');
  return held;
}

/** Node's types do not know the private properties yet. */
type Properties = Runtime.GetPropertiesReturnType & {
  readonly privateProperties?: readonly Runtime.PropertyDescriptor[];
};

function privateFieldsOf(owner: object): readonly (readonly [name: string, value: unknown])[] {
  const fields: (readonly [string, unknown])[] = [];
  const shared: { readonly owner: object; found?: unknown } = { owner };
  Object.assign(globalThis, { heldBy: shared });
  const session = new Session();
  session.connect();
  // A session with its own thread answers before `post` returns.
  session.post('Runtime.evaluate', { expression: 'heldBy.owner' }, (_, { result: { objectId = '' } }) => {
    session.post('Runtime.getProperties', { objectId, ownProperties: true }, (_, answer: Properties) => {
      for (const { name, value } of answer.privateProperties ?? []) {
        if (value?.objectId === undefined) continue;
        const functionDeclaration = 'function () { heldBy.found = this; }';
        session.post('Runtime.callFunctionOn', { objectId: value.objectId, functionDeclaration });
        fields.push([name, shared.found]);
      }
    });
  });
  session.disconnect();
  return fields;
}
