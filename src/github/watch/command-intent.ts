/** The intent of the text after `/peer`. */
export interface CommandIntent {
  readonly type: 'start' | 'stop';
  /**
   * True if `type` is only a guess. A wrong guess wastes money or discards work, so the mesh asks the user to clarify.
   */
  readonly isVague: boolean;
  /** True if the text starts or resumes work without any instructions. */
  readonly isBareCommand: boolean;
}

/**
 * Matches a word that means "stop", including other languages and common typos. Does not match longer words such as
 * `AbortError` or `stopwatch`.
 */
const stopPattern = new RegExp(
  `^(?:${[
    'stop+(?:s|e|ed|en|ez|ing)?|stpo|sotp|can[cs]?el+(?:s|ed|ing|a|ar|e)?|cancle|cancl|canc|abor|abort(?:s|ed|ing|a|ar)?',
    'halt|quit|kill|terminate|annul+(?:a|e|er|ez)?|arret(?:e|er|ez)?|abbrech(?:e|en)?|para|parar|pare|basta',
    'стоп|отмен(?:а|и|ите|ить)|останов(?:и|ись|ите|ить)|停止|取消|中止|キャンセル|やめ',
  ].join('|')})$`,
);
/** First words of remarks and questions that are probably not instructions. */
const remarkPattern =
  /^(?:no|not|never|dont|wait|hold|pause|enough|forget|ignore|undo|thanks?|hor|deja|leave|skip|what|why|when|where|who|how)$/;
/** Words that are a complete start command on their own. */
const startPattern =
  /^(?:go|start|begin|run|work|fix|solve|resolve|implement|build|make|finish|handle|take|try|retry|rerun|restart|redo|again|continue|proceed|resume|yes|sure)$/;

const toWordSet = (...lines: readonly string[]): ReadonlySet<string> =>
  new Set(lines.flatMap((line) => line.split(' ')));

/** Filler words, which say nothing about what to work on. */
const fillerWords = toWordSet(
  'a an the this that these it its them all everything i im ill me my we us you your and or of on in at to for off up',
  'by with is are was be been do does did done have has had can could would will should must want need let lets just',
  'now immediately yet then so until before please pls plz ok okay hey hi sorry',
  'bitte por favor sil te vous plait svp ca esto eso 请 て し くだ さい',
);
/** Words that refer to the mesh's own activity. */
const meshWords = toWordSet('task tasks work working job jobs run runs running agent agents bot issue peer mesh');
/** Words that ask for status information. */
const statusWords = toWordSet('log logs status cost costs');

/** Only this many characters are classified, which is enough to tell a command from a description of work. */
const maxClassifiedLength = 500;

/**
 * Classifies the text after `/peer` as a start or a stop.
 *
 * If the first word matches `stopPattern` or `remarkPattern`, the text needs enough content words to count as a
 * description of work. For example, `stop the page from jumping` describes work, but `stop it` is a stop.
 *
 * Any other text describes work, unless it is a question or refers only to the mesh, such as `show logs`.
 */
export function classifyIntent(line: string): CommandIntent {
  const text = line.slice(0, maxClassifiedLength);
  const words = tokenize(text);
  const [firstWord] = words;
  if (firstWord === undefined)
    return { type: 'start', isVague: /[?\p{Extended_Pictographic}]/u.test(text), isBareCommand: true };
  const startsWithStop = stopPattern.test(firstWord);
  if (startsWithStop || remarkPattern.test(firstWord)) {
    const clauses = text.split(/[.,;:!?](?:\s|$)|\bbecause\b/i).map(tokenize);
    const [firstClause = []] = clauses.filter(({ length }) => length > 0);
    const isStop = startsWithStop && firstClause.every((word) => stopPattern.test(word) || meshWords.has(word));
    const isWorkDescription = !isStop && words.filter((word) => !meshWords.has(word)).length >= 4;
    return {
      type: startsWithStop && !isWorkDescription ? 'stop' : 'start',
      isVague: !isStop && !isWorkDescription,
      isBareCommand: false,
    };
  }
  const isBareCommand = startPattern.test(firstWord) && words.slice(1).every((word) => meshWords.has(word));
  const contentWords = words.filter((word) => !meshWords.has(word) && !statusWords.has(word) && !/^\d+$/.test(word));
  const describesWork = startPattern.test(firstWord) || contentWords.length > 1;
  const isQuestion = /\?[\s*_!?]*$/.test(text) && !/^\W*(?:can|could|would|will)\b/i.test(text);
  return { type: 'start', isVague: !isBareCommand && (!describesWork || isQuestion), isBareCommand };
}

const segmenter = new Intl.Segmenter('en', { granularity: 'word' });

/**
 * Splits text into lowercase words without accents, and drops filler words. Also handles languages that use no spaces.
 */
function tokenize(text: string): readonly string[] {
  const normalized = text
    .normalize('NFKD')
    .replaceAll(/[\u0300-\u036f'’]/g, '')
    .normalize('NFC');
  return [...segmenter.segment(normalized.replaceAll('_', ' ').toLowerCase())].flatMap(({ segment, isWordLike }) =>
    isWordLike === true && !fillerWords.has(segment) ? [segment] : [],
  );
}
