import t from 'tap'
import { JavaPattern } from '../../../src/base/patterns/java-pattern.ts'

/** Each case has a pattern, texts that match it in Java 17, and texts that do not. */
const CASES: readonly (readonly [string, string[], string[]])[] = [
  ['(?i)PROBE', ['probe', 'Probe'], ['probes']],
  ['a(?i:b)c(?i)d(?-i)e', ['aBcDe'], ['Abcde', 'abCde', 'abcdE']],
  ['(a(?i)b|c)d', ['aBd', 'Cd'], ['cD']],
  ['(?i)ä[^k]', ['äx'], ['Äx', 'äK']],
  ['(?iu)ä[à-å]', ['ÄÅ'], ['aa']],
  ['p.*+', ['probe'], ['xp']],
  ['p.*+e', [], ['probe']],
  ['(?>a|ab)c', ['ac'], ['abc']],
  ['\\p{Alpha}+\\P{Digit}', ['probe'], ['é-', 'a1']],
  ['\\p{IsGreek}\\pL\\p{IsAlphabetic}\\p{javaLowerCase}\\p{gc=Nd}', ['α𝒜éß٣'], ['aaaa1']],
  ['[a-z&&[^x]]+', ['probe'], ['box', '&']],
  ['[^a-c[x-z]][a-f&&d-z&&[^e]]', ['dd', '1f'], ['yd', 'ad', 'de']],
  ['[\\w-.]+', ['a-b.c_1'], ['a,b']],
  ['[]a-][[:alpha:]]', [']:', '-h'], ['ab']],
  ['\\Qa.b\\E+\\.\\x41\\u0042\\0103\\x{1F600}\\cA]}', ['a.bb.ABC😀\x01]}'], ['axb.ABC😀\x01]}']],
  ['.\\s\\h\\R', ['a\v\u00a0\r\n'], ['\r  \n', 'a\u00a0 \n']],
  ['(?s).(?x) a b # comment', ['\nab'], ['\n a b']],
  ['(?x)[ a][^ b][ ^c]', ['a ^', 'aac'], [' ac', 'abc', 'aad']],
  ['(?x)[a - c # comment\n x- z]', ['b', 'y'], ['-', ' ']],
  ['(?x)[a-c & & b-d][ ]]', ['b]'], ['a]', '&]']],
  ['(?x)a+ ?b* +b?', ['aab'], ['a b']],
  ['(?m)\\Aa$\\n^b\\b\\z', ['a\nb'], ['ab']],
  ['(?!test)(?<first>\\w)\\w*+(?<=\\d)-\\k<first>\\11', ['a1-aa1'], ['test1-tt1', 'ab-aa1']],
  ['a{1001}|b{2,}?', ['a'.repeat(1001), 'bbb'], ['a', 'b']],
]

t.test('a pattern matches the same texts as in Java', async (t) => {
  for (const [source, matching, others] of CASES) {
    const pattern = new JavaPattern(source)
    t.same(
      [...matching, ...others].filter((text) => pattern.matches(text)),
      matching,
      source,
    )
  }
})

t.test('the flag m makes ^ and $ match at each line, but does not change the other anchors', async (t) => {
  // Each bar marks a position at which the pattern matches in Java 17.
  for (const [source, marked] of [
    ['^', '|a\nb\rc'],
    ['$', 'a\nb\rc|'],
    ['(?m)^', '|a\n|b\r|c'],
    ['(?m)$', 'a|\nb|\rc|'],
    ['(?md)^', '|a\n|b\rc'],
    ['(?md)$', 'a|\nb\rc|'],
    ['(?m)^', '|a\r\n|b\n'],
    ['(?m)$', 'a|\r\nb|\n|'],
    ['(?md)^', '|a\r\n|b\n'],
    ['(?md)$', 'a\r|\nb|\n|'],
    ['(?m)^', ''],
    ['(?m)^', '|a😀b'],
    ['(?m)$', 'a😀b|'],
    ['(?m)\\A', '|a\nb\rc'],
    ['(?m)\\z', 'a\nb\rc|'],
    ['(?m)\\Z', 'a\nb\rc|'],
  ] as const)
    t.equal(
      new JavaPattern(source).replaceAll(marked.replaceAll('|', ''), () => '|'),
      marked,
      source,
    )
})

t.test('JavaPattern throws a SyntaxError for regular expressions that are invalid in Java', async (t) => {
  const invalid = ['(', 'a)', '[a', '[]', '*a', 'a**', 'a{', 'a{2,1}', '[z-a]', '\\y', '\\', '\\p{No such}', '(?P<a>b)']
  for (const source of invalid) t.throws(() => new JavaPattern(source), SyntaxError, source)
})

t.test(
  'a pattern that is nested too deeply or has too many character classes is refused, and the message names the limit',
  async (t) => {
    t.throws(() => new JavaPattern('('.repeat(30_000)), /more than 100 deep/)
    t.throws(() => new JavaPattern('\\pL'.repeat(10_000)), /more than 50000 ranges/)
    const names = 'Lower Upper ASCII Alpha Digit Alnum Punct Graph Print Blank Cntrl XDigit Space'.split(' ')
    t.throws(() => new JavaPattern(names.map((name) => `\\p{${name}}`).join('')), /more than 12 different/)
  },
)

t.test(
  'matching finishes even for a pattern and a text on which the regular expressions of Java need exponential time',
  async (t) => {
    t.notOk(new JavaPattern('(\\p{Alpha}+)+').matches(`${'a'.repeat(5000)}!`))
  },
)

t.test('a replacement callback gets the capture groups under the same numbers and names as in Java', async (t) => {
  const pattern = new JavaPattern('(\\w++)=(?<value>\\w++)(!)?')
  const replaced = pattern.replaceAll('CN=a, O=b', ({ groups, named }) => `${named('value')}:${groups.join('/')}`)
  t.equal(replaced, 'a:CN=a/CN/a/, b:O=b/O/b/')
})
