import type { ResetTarget } from '../../../tools/client/offset-reset.ts'
import { CommandError } from '../common/command-error.ts'
import { parseDuration, parseTime } from '../common/times.ts'

export interface TargetArguments {
  toEarliest: boolean
  toLatest: boolean
  toCurrent: boolean
  toOffset: number | undefined
  shiftBy: number | undefined
  toDatetime: string | undefined
  byDuration: string | undefined
  fromFile: string | undefined
}

/**
 * Returns the target of an offset reset, as selected by the command-line options. Throws a CommandError unless the
 * options select exactly one target.
 */
export function targetOf(args: TargetArguments): ResetTarget {
  const targets: ResetTarget[] = []
  if (args.toEarliest) targets.push({ kind: 'earliest' })
  if (args.toLatest) targets.push({ kind: 'latest' })
  if (args.toCurrent) targets.push({ kind: 'current' })
  if (args.toOffset !== undefined) targets.push({ kind: 'offset', offset: args.toOffset })
  if (args.shiftBy !== undefined) targets.push({ kind: 'shift', by: args.shiftBy })
  if (args.toDatetime !== undefined)
    targets.push({ kind: 'time', timestamp: parseTime('to-datetime', args.toDatetime) })
  if (args.byDuration !== undefined)
    targets.push({ kind: 'time', timestamp: Math.max(0, Date.now() - parseDuration('by-duration', args.byDuration)) })
  if (args.fromFile !== undefined) targets.push({ kind: 'file' })
  const [target] = targets
  if (target === undefined || targets.length > 1)
    throw new CommandError(
      'Choose exactly one target: --to-earliest, --to-latest, --to-current, --to-offset N, --shift-by N, ' +
        '--to-datetime TIME, --by-duration DURATION or --from-file FILE.',
    )
  return target
}
