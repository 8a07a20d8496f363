/** The intent of the text after `/peer`. */
export interface CommandIntent {
  readonly type: 'start' | 'stop';
  /**
   * True if `type` is only a guess. A wrong guess wastes money or discards work, so the mesh asks the user to clarify.
   */
  readonly isVague: boolean;
  /** True if the text starts or resumes work without any instructions. */
  readonly isBareCommand: boolean;
  /** Set if the text describes work but begins like a stop. Such a text is vague only while there is work to stop. */
  readonly beginsLikeStop?: boolean;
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
/** First words that call something off, without saying whether running work should be discarded. */
const callOffPattern = /^(?:never|nevermind|wait|hold|pause|enough|forget|undo|hor|deja)$/;
/** First words of remarks and questions that are probably not instructions. */
const remarkPattern = /^(?:no|not|dont|ignore|thanks?|leave|skip|what|why|when|where|who|how)$/;
/** Words that are a complete start command on their own. */
const startPattern =
  /^(?:go|start|begin|run|work|fix|solve|resolve|implement|build|make|finish|handle|take|try|retry|rerun|restart|redo|again|continue|proceed|resume|yes|sure)$/;

const toWordSet = (...lines: readonly string[]): ReadonlySet<string> =>
  new Set(lines.flatMap((line) => line.split(' ')));

/** Filler words, which say nothing about what to work on. */
const fillerWords = toWordSet(
  'a an the this that these it its them all everything i im ill me my we us you your and or of on in at to for off up',
  'by with is are was be been do does did done have has had can could would will should must want need let lets just',
  'now immediately yet then so until before please pls plz ok okay hey hi sorry also actually',
  'bitte por favor sil te vous plait svp ca esto eso 请 て し くだ さい',
);
/** Words that refer to the mesh's own activity. */
const meshWords = toWordSet('task tasks work working job jobs run runs running agent agents bot issue peer mesh');
/** Words that ask for status information. */
const statusWords = toWordSet('log logs status cost costs');

/** Only this many characters are classified, which is enough to tell a command from a description of work. */
const maxClassifiedLength = 500;
/** Omits the colon, which often follows a label, as in `typo: …`. */
const clauseEndPattern = /[.,;!?](?:\s|$)|\s[-–—]\s|\bbecause\b/i;

/**
 * Classifies the text after `/peer` by how it begins. A needless question costs a minute and a wrong start costs money,
 * so no words that follow a stop, a call-off or a remark turn it into work. The only exception is `stop … from …`.
 */
export function classifyIntent(line: string): CommandIntent {
  const text = line.slice(0, maxClassifiedLength);
  const clauses = text.split(clauseEndPattern).map(tokenize);
  const words = clauses.find(({ length }) => length > 0) ?? [];
  const [firstWord] = words;
  if (firstWord === undefined)
    return { type: 'start', isVague: /[?\p{Extended_Pictographic}]/u.test(text), isBareCommand: true };
  const vague = { isVague: true, isBareCommand: false };
  if (callOffPattern.test(firstWord)) return { ...vague, type: 'stop' };
  if (stopPattern.test(firstWord)) {
    const isPrevention = firstWord === 'stop' && words.includes('from') && !words.some((word) => meshWords.has(word));
    if (isPrevention) return { ...vague, type: 'start', beginsLikeStop: true };
    const [command = ''] = text.split(': ', 1);
    return { ...vague, type: 'stop', isVague: !isOnlyStop(words.slice(0, tokenize(command).length)) };
  }
  // `wrong repo, stop` calls the work off, but `on a timeout, abort` describes it.
  if (clauses.some(isOnlyStop)) return { ...vague, type: 'stop' };
  if (remarkPattern.test(firstWord)) return { ...vague, type: 'start' };
  const isBareCommand =
    startPattern.test(firstWord) &&
    clauses
      .flat()
      .slice(1)
      .every((word) => meshWords.has(word));
  const contentWords = words.filter((word) => !meshWords.has(word) && !statusWords.has(word) && !/^\d+$/.test(word));
  const describesWork = startPattern.test(firstWord) || contentWords.length > 1;
  const isQuestion = /\?[\s*_!?]*$/.test(text) && !/^\W*(?:can|could|would|will)\b/i.test(text);
  return { type: 'start', isVague: !isBareCommand && (!describesWork || isQuestion), isBareCommand };
}

const isOnlyStop = (words: readonly string[]): boolean =>
  stopPattern.test(words[0] ?? '') && words.every((word) => stopPattern.test(word) || meshWords.has(word));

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
