/** Parses `2.50`, `$2.50` or `2,50 USD`. Returns null for anything else, including the ambiguous `1,000`. */
export function parseUsd(text: string): number | null {
  const [, digits] = /^\$?\s*(\d*\.?\d+|\d+,\d{1,2})\s*(?:\$|USD)?$/i.exec(text.trim()) ?? [];
  return digits === undefined ? null : Number(digits.replace(',', '.'));
}
