/** Evaluates `${{ … }}` where some values are known only in CI. */
import { data, Evaluator, Lexer, Parser } from '@actions/expressions';
import type { FunctionCall, Logical } from '@actions/expressions/ast';
import { TokenType } from '@actions/expressions/lexer';
import { falsy } from '@actions/expressions/result';

/** Stands for a value that only CI has. An expression that reads it is unknown too. */
export class Unknown extends Error {
  readonly reason: 'secret' | 'expression' | 'later';
  readonly subject: string;

  constructor(reason: Unknown['reason'], subject = '') {
    super(`unknown value: ${subject}`);
    this.reason = reason;
    this.subject = subject;
  }
}
export const unknown = new Unknown('expression');
export const secret = new Unknown('secret');
/** Stands for what an earlier step of the job decides. An expression that reads it stays as it is. */
export const later = new Unknown('later');

/** Plain data that may contain `Unknown`. The key `*` gives the value of all keys that are not listed. */
export type Values = Readonly<Record<string, unknown>>;

export const isMapping = (value: unknown): value is Values =>
  typeof value === 'object' && value !== null && !Array.isArray(value) && !(value instanceof Unknown);

/** Converts a value only when it is read, so an unknown value does not spoil its neighbours. */
class Context extends data.Dictionary {
  readonly #values: Values;

  constructor(values: Values) {
    super();
    this.#values = values;
  }

  override get(key: string): data.ExpressionData {
    const name = Object.keys(this.#values).findLast((name) => name.toLowerCase() === key.toLowerCase());
    return toData(this.#values[name ?? '*']);
  }

  override values(): data.ExpressionData[] {
    return Object.values(this.#values).map(toData);
  }

  override pairs(): { key: string; value: data.ExpressionData }[] {
    return Object.entries(this.#values).map(([key, value]) => ({ key, value: toData(value) }));
  }
}

function toData(value: unknown): data.ExpressionData {
  if (value instanceof Unknown) throw value;
  if (isMapping(value)) return new Context(value);
  return data.reviver('', Array.isArray(value) ? value.map(toData) : (value ?? null));
}

/** Linux's limit for one variable. It also stops values that double in each step. */
const maxValueChars = 128 * 1024;

class PartialEvaluator extends Evaluator {
  /** `a && b` is false if `b` is false, even if `a` is unknown. */
  override visitLogical(logical: Logical): data.ExpressionData {
    if (logical.operator.type !== TokenType.AND) return super.visitLogical(logical);
    let result: data.ExpressionData = new data.Null();
    let firstThrown: unknown;
    for (const operand of logical.args) {
      try {
        const value = operand.accept(this);
        if (falsy(value)) return value;
        result = value;
      } catch (thrown) {
        firstThrown ??= thrown;
      }
    }
    if (firstThrown !== undefined) throw firstThrown;
    return result;
  }

  override visitFunctionCall(call: FunctionCall): data.ExpressionData {
    const result = super.visitFunctionCall(call);
    if (result.coerceString().length > maxValueChars) throw unknown;
    return result;
  }
}

/** A job goes on after a failure, to find all failures at once. Other functions, such as `hashFiles`, are unknown. */
const functions = new Map(
  Object.entries({ success: true, always: true, failure: false, cancelled: false, hashfiles: unknown }).map(
    ([name, value]) => [name, { name, minArgs: 0, maxArgs: 255, call: () => toData(value) }],
  ),
);

function evaluate(expression: string, contexts: Values): unknown {
  try {
    const tree = new Parser(new Lexer(expression).lex().tokens, Object.keys(contexts), [...functions.values()]).parse();
    const result = new PartialEvaluator(tree, new Context(contexts), functions).evaluate();
    return JSON.parse(JSON.stringify(result, data.replacer));
  } catch (thrown) {
    if (thrown === later) return `\${{ ${expression.trim()} }}`;
    return new Unknown(thrown instanceof Unknown ? thrown.reason : 'expression', expression.trim());
  }
}

/** `}}` in quotes does not end an expression. An open one ends with the text, which keeps the search linear. */
const expressionPattern = /\$\{\{((?:'[^']*(?:'|$)|[^'])*?)(?:\}\}|$)/;

/** Replaces the expressions in a value. A text that is one expression keeps the type of the result. */
export function resolve(value: unknown, contexts: Values): unknown {
  if (Array.isArray(value)) return value.map((item) => resolve(item, contexts));
  if (isMapping(value)) return resolveAll(value, contexts);
  if (typeof value !== 'string') return value;
  const parts = value
    .split(expressionPattern)
    .map((part, index) => (index % 2 === 0 ? part : evaluate(part, contexts)));
  if (parts.length === 3 && parts[0] === '' && parts[2] === '') return parts[1];
  const unknowns = parts.filter((part) => part instanceof Unknown);
  if (unknowns.length > 0) return unknowns.find(({ reason }) => reason === 'secret') ?? unknowns[0];
  const texts = parts.map(toText);
  return texts.reduce((sum, { length }) => sum + length, 0) > maxValueChars ? unknown : texts.join('');
}

export const resolveAll = (values: Values, contexts: Values): Values =>
  Object.fromEntries(Object.entries(values).map(([key, value]) => [key, resolve(value, contexts)]));

export const toText = (value: unknown): string => toData(value).coerceString();

export function resolveText(template: unknown, contexts: Values): string | Unknown {
  const value = resolve(template, contexts);
  return value instanceof Unknown ? value : toText(value);
}

/** Evaluates an `if`, in which `${{ }}` is optional. Returns a text if only a run can tell. */
export function resolveCondition(condition: string, contexts: Values): boolean | string | Unknown {
  const value = resolve(condition.includes('${{') ? condition.trim() : `\${{${condition}}}`, contexts);
  return value instanceof Unknown || (typeof value === 'string' && value.includes('${{')) ? value : Boolean(value);
}
