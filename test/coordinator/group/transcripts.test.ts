import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import t from 'tap'
import { ErrorCode, errorName } from '../../../protocol/errors.ts'
import { commitOf, Harness, subscription, summaryOf, type Watched } from './harness.ts'

/**
 * These tests play transcript files against the group coordinator. A line that begins with `> ` is a command. The lines
 * after it are the expected responses (`< `) and records (`+ `). If RECORD=1 is set in the environment, the files are
 * rewritten with the actual results, which can then be reviewed as a diff.
 *
 * A client's command begins with the client's name, which is `a` in these examples:
 * - `a join v9 instance=x topics=orders,payments` sends JoinGroup v9 with the client's current member id.
 * - `a sync v5 a=A b=B` sends SyncGroup v5, with the assignment "A" for client `a` and "B" for client `b`.
 * - `a heartbeat` sends Heartbeat.
 * - `a leave` sends LeaveGroup.
 * - `a commit orders-0=5` commits offset 5 for the partition orders-0.
 * - `a restart` makes the client forget its member id.
 *
 * The other commands belong to no client:
 * - `wait 3000` advances the clock by 3000 ms.
 * - `fail NOT_ENOUGH_REPLICAS` makes the next append to the log fail with that error.
 * - `hold` stops the high watermark of the log, and `release` lets it advance again.
 * - `reload` restarts the coordinator on the same log.
 * - `describe`, `list`, `offsets` and `delete` send DescribeGroups, ListGroups, OffsetFetch and DeleteGroups.
 */

interface Client {
  memberId: string
  generationId: number
  instance: string | null
}

class TranscriptPlayer {
  g!: Harness
  readonly #lines: string[] = []
  readonly #clients = new Map<string, Client>()
  /** Maps each member id to the short name under which the transcript prints it. */
  readonly #names = new Map<string, string>()

  static async play(commands: readonly string[]): Promise<string> {
    const player = new TranscriptPlayer()
    player.g = await Harness.start({ config: { 'group.initial.rebalance.delay.ms': 3000 } })
    for (const command of commands) {
      player.#lines.push(`> ${command}`)
      await player.#run(command.split(' '))
      await player.g.time.settle()
      for (const record of player.g.newRecords()) player.#lines.push(`+ ${summaryOf(record)}`)
    }
    player.g.coordinator.shutdown()
    return player.#rename(`${player.#lines.join('\n')}\n`)
  }

  async #run([first, ...rest]: string[]): Promise<void> {
    const { g } = this
    switch (first) {
      case 'wait':
        return g.time.run(Number(rest[0]))
      case 'fail':
        g.log.failNext = ErrorCode[rest[0] as keyof typeof ErrorCode]
        return
      case 'hold':
        g.log.isHeld = true
        return
      case 'release':
        g.log.isHeld = false
        while (g.log.waiting > 0) g.log.commitNext()
        return
      case 'reload':
        this.g = await g.restart({ config: { 'group.initial.rebalance.delay.ms': 3000 } })
        return
      case 'describe':
        return this.#log(first, g.describe(6, 'g'), ({ groups: [group] }) => {
          const members = group!.members.map(({ memberId, memberAssignment }) => `${memberId}:${memberAssignment}`)
          return `${errorName(group!.errorCode)} ${group!.groupState} ${group!.protocolType} [${members.join(' ')}]`
        })
      case 'list':
        return this.#log(first, g.list(5), ({ groups }) => {
          return groups.map(({ groupId, groupState }) => `${groupId} ${groupState}`).join(', ')
        })
      case 'offsets':
        return this.#log(first, g.fetch(7, { groupId: 'g', topics: null }), ({ topics }) => {
          const offsets = topics.flatMap(({ name, partitions }) =>
            partitions.map(({ partitionIndex, committedOffset }) => `${name}-${partitionIndex}=${committedOffset}`),
          )
          return offsets.join(' ')
        })
      case 'delete':
        return this.#log(first, g.delete('g'), ({ results }) => errorName(results[0]!.errorCode))
      default:
        this.#runClient(first!, rest)
    }
  }

  #runClient(name: string, [what, ...words]: string[]): void {
    const { g } = this
    const client = this.#clients.get(name) ?? { memberId: '', generationId: -1, instance: null }
    this.#clients.set(name, client)
    const version = Number(words.find((word) => /^v\d+$/.test(word))?.slice(1) ?? 3)
    const settings = new Map(
      words.filter((word) => word.includes('=')).map((word) => word.split('=') as [string, string]),
    )
    client.instance = settings.get('instance') ?? client.instance
    const member = { memberId: client.memberId, ...(client.instance !== null && { groupInstanceId: client.instance }) }
    const { generationId } = client
    const label = `${name} ${what}`
    switch (what) {
      case 'join': {
        const topics = (settings.get('topics') ?? 'orders').split(',')
        const protocols = [{ name: 'range', metadata: subscription(...topics) }]
        this.#log(label, g.join(version, { ...member, protocols }, name), (answer) => {
          if (answer.memberId !== '') this.#nameMember(name, answer.memberId)
          client.memberId = answer.memberId
          client.generationId = answer.generationId
          if (answer.errorCode !== ErrorCode.NONE) return `${errorName(answer.errorCode)} ${answer.memberId}`
          const members = answer.members.map(({ memberId }) => memberId).join(' ')
          const skip = answer.skipAssignment ? ' skip' : ''
          return `NONE ${answer.memberId} gen=${generationOf(answer)} leader=${answer.leader} [${members}]${skip}`
        })
        return
      }
      case 'sync': {
        const assignments = [...settings]
          .filter(([key]) => key !== 'instance')
          .map(([key, text]) => ({ memberId: this.#clients.get(key)!.memberId, assignment: Buffer.from(text) }))
        this.#log(label, g.sync(version, { ...member, generationId, assignments }), ({ errorCode, assignment }) => {
          return `${errorName(errorCode)} ${assignment}`
        })
        return
      }
      case 'heartbeat':
        this.#log(label, g.heartbeat(version, { ...member, generationId }), ({ errorCode }) => errorName(errorCode))
        return
      case 'leave':
        this.#log(label, g.leave(version, { members: [member] }), ({ members }) => errorName(members[0]!.errorCode))
        return
      case 'commit': {
        const topics = [...settings].map(([place, offset]) => {
          const [topic, partition] = place.split('-') as [string, string]
          return { name: topic, partitions: [commitOf(Number(partition), Number(offset))] }
        })
        const commit = { groupId: 'g', ...member, generationIdOrMemberEpoch: generationId, topics }
        this.#log(label, g.commit(7, commit), ({ topics: answers }) => {
          return answers.map(({ partitions }) => errorName(partitions[0]!.errorCode)).join(' ')
        })
        return
      }
      case 'restart':
        client.memberId = ''
        client.generationId = -1
        return
      default:
        throw new Error(`unknown command: ${label}`)
    }
  }

  #log<T>(label: string, call: Watched<T>, describe: (answer: T) => string): void {
    void call.promise.then((answer) => {
      this.#lines.push(`< ${label}: ${describe(answer)}`.trimEnd())
    })
  }

  /** Gives a member id a short name. The successive member ids of client `a` are named a, a', a'' and so on. */
  #nameMember(name: string, memberId: string): void {
    if (this.#names.has(memberId)) return
    const taken = [...this.#names.values()].filter((known) => known.replaceAll("'", '') === name).length
    this.#names.set(memberId, name + "'".repeat(taken))
  }

  #rename(text: string): string {
    let renamed = text
    for (const [memberId, name] of this.#names) renamed = renamed.replaceAll(memberId, name)
    return renamed
  }
}

const generationOf = ({ generationId }: { generationId: number }): number => generationId

const folder = new URL('transcripts/', import.meta.url)

for (const file of readdirSync(folder)) {
  t.test(file.replace('.txt', '').replaceAll('-', ' '), async (t) => {
    const wanted = readFileSync(new URL(file, folder), 'utf8')
    const commands = wanted.split('\n').flatMap((line) => (line.startsWith('> ') ? [line.slice(2)] : []))
    const found = await TranscriptPlayer.play(commands)
    if (process.env.RECORD === '1') writeFileSync(new URL(file, folder), found)
    else t.equal(found, wanted)
  })
}
