// The life of the producer of `produce` and `kafka-console-producer`: signals, losses, and what the user is told of them.
import { ExpectedError } from '../../../../protocol/expected-error.ts'
import type { Loss } from '../../../tools/client/batch-sender.ts'
import type { Client } from '../../../tools/client/client.ts'
import { type ProducerOptions, type RecordOutcomes, RecordProducer } from '../../../tools/client/record-producer.ts'
import { CommandError } from '../common/command-error.ts'
import { warn } from '../common/progress.ts'
import { stopSignal } from '../common/stop-signal.ts'
import { messageOf } from '../common/with-client.ts'
import { INTERRUPTED } from './lines.ts'

/** A message lists this many runs of consecutive numbers. */
const MAX_RUNS = 20

interface RunOptions extends Omit<ProducerOptions, 'onLoss' | 'onFailure'> {
  /** If given, the number of a record is its place in this list, from 1. Otherwise it is a line. */
  readonly files?: readonly string[] | undefined
  /** If true, a record that the broker finds invalid ends the command. */
  readonly stopsAtInvalid?: boolean
  /** If true, the records before an error of `feed` are still sent. */
  readonly sendsBeforeError?: boolean
  /** Runs before signals are caught, since no input has been read yet. */
  prepare?(producer: RecordProducer): Promise<unknown>
  /** Gives the input to the producer, until its end or until `stop` is aborted. */
  feed(producer: RecordProducer, stop: AbortSignal): Promise<void>
}

/**
 * Resolves with the number of records when all are stored. After a signal it stores what has been read, and then ends
 * the process by that signal.
 * @throws CommandError that says which records are stored
 */
export async function runProducer(client: Client, options: RunOptions): Promise<number> {
  const names = new Names(options.files)
  const input = new AbortController()
  const onLoss = ({ kind, numbers, reason }: Loss) => {
    const text = kind === 'unconfirmed' ? reason : `Cannot store ${names.of(numbers)}. ${reason}`
    if (kind === 'invalid' && options.stopsAtInvalid) throw new CommandError(text)
    warn(text)
  }
  const producer = new RecordProducer(client, { ...options, onLoss, onFailure: () => input.abort() })
  await options.prepare?.(producer)
  const stop = stopSignal(() => warn(`Ended by a second signal.\n${names.report(producer.outcomes)}`))
  void stop.received.then(() => input.abort(INTERRUPTED))
  try {
    await options.feed(producer, input.signal)
    await producer.flush()
    if (producer.lost > 0) throw new CommandError(`Records that are not confirmed: ${producer.lost}.`)
    const { outcomes } = producer
    if (stop.signal !== undefined && outcomes.stored > 0 && !process.stdin.isTTY)
      warn(`Ended by ${stop.signal}. ${names.stored(outcomes)}`)
    return outcomes.stored
  } catch (error) {
    if (!(error instanceof ExpectedError)) throw error
    const messages = new Set([messageOf(error)])
    await (options.sendsBeforeError ? producer.flush() : producer.abandon()).catch((later: Error) =>
      messages.add(messageOf(later)),
    )
    const failure = new CommandError([...messages, names.report(producer.outcomes)].join('\n'), { cause: error })
    // The signal ends the process before the error could be printed.
    if (stop.signal !== undefined) warn(failure.message)
    throw failure
  } finally {
    // A pending read would keep the process alive.
    process.stdin.destroy()
    stop.resend()
  }
}

/** Names records by their lines or files. */
class Names {
  readonly #files: readonly string[] | undefined

  constructor(files: readonly string[] | undefined) {
    this.#files = files
  }

  /** Formats rising numbers, such as `lines 3, 7 to 9`. */
  of(numbers: readonly number[]): string {
    const runs = runsOf(numbers)
    const rest = runs.length > MAX_RUNS ? numbers.length - numbers.indexOf(runs[MAX_RUNS]![0]) : 0
    return this.#ofRuns(runs.slice(0, MAX_RUNS)) + (rest > 0 ? ` and ${rest} later ones` : '')
  }

  #ofRuns(runs: readonly Run[]): string {
    const name = (number: number) => this.#files?.[number - 1] ?? number
    const texts = runs.map(([from, to]) => (from === to ? name(from) : `${name(from)} to ${name(to)}`))
    const isOne = runs.length === 1 && runs[0]![0] === runs[0]![1]
    return `${this.#files ? 'file' : 'line'}${isOne ? '' : 's'} ${texts.join(', ')}`
  }

  stored({ last, missing, unknown, isComplete }: RecordOutcomes): string {
    const gaps = [...missing, ...unknown].filter((number) => number < last).sort((one, other) => one - other)
    const except = gaps.length > 0 ? `, except ${this.of(gaps)}${isComplete ? '' : ', and others named above'}` : ''
    return `Stored: ${this.#ofRuns([[1, last]])}${except}.`
  }

  report(outcomes: RecordOutcomes): string {
    const { stored, unknown } = outcomes
    const lines = [`Records acknowledged before this error: ${stored}.`]
    if (stored > 0) lines.push(this.stored(outcomes))
    if (unknown.length > 0) lines.push(`Perhaps stored: ${this.of(unknown)}.`)
    return lines.join('\n')
  }
}

type Run = [from: number, to: number]

function runsOf(numbers: readonly number[]): Run[] {
  const runs: Run[] = []
  for (const number of numbers) {
    const run = runs.at(-1)
    if (run?.[1] === number - 1) run[1] = number
    else runs.push([number, number])
  }
  return runs
}
