import t from 'tap'
import { type Difference, type GapCase, judgeGaps } from '../../../../src/log/state/load/gap-verdict.ts'

const OUR_CLEAN_STOP = {
  lastWriter: 'us',
  clean: true,
  isCompactedByOthers: false,
  list: 'current',
  isOfLastCompaction: true,
  hasKnownDamage: false,
} as const

type Case = [what: string, facts: Partial<GapCase>, differences: Difference[], verdict: string]

/** In the order of the table in ADR 26. */
const CASES: Case[] = [
  ['another program has stopped cleanly', { lastWriter: 'others' }, [], 'all, unasked'],
  ['the same, whatever the list', { lastWriter: 'others', list: 'unverified' }, ['shrunk'], 'all, unasked'],
  ['the same, with known damage', { lastWriter: 'others', hasKnownDamage: true }, [], 'all'],
  ['another program has crashed', { lastWriter: 'others', clean: false }, [], 'all'],
  ['the list is unverified', { list: 'unverified' }, [], 'all'],
  ['the list is outdated', { list: 'outdated' }, ['shrunk'], 'all'],
  ['segments have shrunk', {}, ['shrunk'], 'nothing'],
  ['segments have shrunk, and a compaction has not ended', { isOfLastCompaction: false }, ['shrunk'], 'all'],
  ['the segments are as named, and a compaction has not ended', { isOfLastCompaction: false }, [], 'nothing'],
  ['segments have shrunk, after a crash', { clean: false }, ['shrunk'], 'all'],
  ['segments have shrunk, and others have compacted', { isCompactedByOthers: true }, ['shrunk'], 'all'],
  ['segments go on after the list', {}, ['later'], 'later segments'],
  ['segments go on after the list, after a crash', { clean: false }, ['later'], 'all'],
  ['segments are unknown or larger', {}, ['other'], 'all'],
  ['some have shrunk, and some are larger', {}, ['shrunk', 'other'], 'all'],
  ['some have shrunk, and some are later', {}, ['shrunk', 'later'], 'all'],
  ['some are later, and some are larger', {}, ['later', 'other'], 'all'],
  ['another program has compacted', { isCompactedByOthers: true }, [], 'compacted part'],
  ['the segments are as named', {}, [], 'nothing'],
  ['the segments are as named, after a crash', { clean: false }, [], 'nothing'],
  ['the segments are as named, and the last writer is unknown', { lastWriter: 'unknown' }, [], 'nothing'],
]

t.test('the last writer, the stop, the list and the segments decide which unlisted gaps are in doubt', async (t) => {
  for (const [what, facts, differences, verdict] of CASES) {
    const { doubted, skipsComparison } = judgeGaps({ ...OUR_CLEAN_STOP, ...facts, differences: new Set(differences) })
    t.equal(skipsComparison ? `${doubted}, unasked` : doubted, verdict, what)
  }
})
