/** What the words after `/peer` ask for. */
export interface Wording {
  readonly type: 'start' | 'stop';
  /** Whether that is only a guess. A wrong one costs money or work, so the mesh asks back. */
  readonly isVague: boolean;
  /** Whether they start or continue the work without a word about what to do. */
  readonly isPlain: boolean;
}

/** Whole words, also in other languages and with the usual mistakes. `AbortError` and `stopwatch` are not commands. */
const stop = new RegExp(
  `^(?:${[
    'stop+(?:s|e|ed|en|ez|ing)?|stpo|sotp|can[cs]?el+(?:s|ed|ing|a|ar|e)?|cancle|cancl|canc|abor|abort(?:s|ed|ing|a|ar)?',
    'halt|quit|kill|terminate|annul+(?:a|e|er|ez)?|arret(?:e|er|ez)?|abbrech(?:e|en)?|para|parar|pare|basta',
    'стоп|отмен(?:а|и|ите|ить)|останов(?:и|ись|ите|ить)|停止|取消|中止|キャンセル|やめ',
  ].join('|')})$`,
);
/** How people begin other remarks and questions to somebody who works for them. */
const remark =
  /^(?:no|not|never|dont|wait|hold|pause|enough|forget|ignore|undo|thanks?|hor|deja|leave|skip|what|why|when|where|who|how)$/;
/** These start work without another word. */
const start =
  /^(?:go|start|begin|run|work|fix|solve|resolve|implement|build|make|finish|handle|take|try|retry|rerun|restart|redo|again|continue|proceed|resume|yes|sure)$/;

const setOf = (...lines: readonly string[]): ReadonlySet<string> => new Set(lines.flatMap((line) => line.split(' ')));

/** Words that do not say what to work on. */
const small = setOf(
  'a an the this that these it its them all everything i im ill me my we us you your and or of on in at to for off up',
  'by with is are was be been do does did done have has had can could would will should must want need let lets just',
  'now immediately yet then so until before please pls plz ok okay hey hi sorry',
  'bitte por favor sil te vous plait svp ca esto eso 请 て し くだ さい',
);
/** Words for the mesh's own work. */
const own = setOf('task tasks work working job jobs run runs running agent agents bot issue peer mesh');
/** What people want to see of it. */
const shown = setOf('log logs status cost costs');

/** In characters. Whatever follows in a longer line, it describes work. */
const mostRead = 500;

/**
 * Words that begin like a command describe work only if they name enough to work on: `stop it` does not, `stop the page
 * from jumping` does. Other lines do, except for questions, and for `delete the task` or `show logs`, which name nothing
 * else than the mesh's own work. Pure.
 */
export function wordingOf(line: string): Wording {
  const text = line.slice(0, mostRead);
  const words = wordsIn(text);
  const [first] = words;
  if (first === undefined) return { type: 'start', isVague: /[?\p{Extended_Pictographic}]/u.test(text), isPlain: true };
  const isCommand = stop.test(first);
  if (isCommand || remark.test(first)) {
    const clauses = text.split(/[.,;:!?](?:\s|$)|\bbecause\b/i).map(wordsIn);
    const [clause = []] = clauses.filter(({ length }) => length > 0);
    const isStop = isCommand && clause.every((word) => stop.test(word) || own.has(word));
    const isWork = !isStop && words.filter((word) => !own.has(word)).length >= 4;
    return { type: isCommand && !isWork ? 'stop' : 'start', isVague: !isStop && !isWork, isPlain: false };
  }
  const isPlain = start.test(first) && words.slice(1).every((word) => own.has(word));
  const others = words.filter((word) => !own.has(word) && !shown.has(word) && !/^\d+$/.test(word));
  const namesWork = start.test(first) || others.length > 1;
  const isQuestion = /\?[\s*_!?]*$/.test(text) && !/^\W*(?:can|could|would|will)\b/i.test(text);
  return { type: 'start', isVague: !isPlain && (!namesWork || isQuestion), isPlain };
}

const segmenter = new Intl.Segmenter('en', { granularity: 'word' });

/** In lower case, without accents and small words. It finds words in languages without spaces, too. */
function wordsIn(text: string): readonly string[] {
  const letters = text
    .normalize('NFKD')
    .replaceAll(/[\u0300-\u036f'’]/g, '')
    .normalize('NFC');
  return [...segmenter.segment(letters.replaceAll('_', ' ').toLowerCase())].flatMap(({ segment, isWordLike }) =>
    isWordLike === true && !small.has(segment) ? [segment] : [],
  );
}
