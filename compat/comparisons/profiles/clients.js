// The clients of the suite, and the programs that run them.
//
// One program runs many members. Each line of its input starts one: `ID CLIENT BOOTSTRAP NAME MODE`. The member joins
// the group NAME, reads the topic NAME from its start, and prints `ID read VALUE` for each record and `ID error TEXT`
// for each error that an application would see. Apart from its mode, it has the defaults of its library:
//
//   plain    commits as the library does by itself
//   commits  commits after each record, and waits for the answer
//   holds    never commits
//   slow     takes 5 s for each record
//   idle     closes a connection that is idle for 5 s, and sends a heartbeat every 10 s
//   watches  refreshes its metadata every 2 s
//   static   has the instance id pod-1
//   asks     asks for the end offsets of its partitions after each poll
//   ends     joins no group. It reads until the end of the partition, with fetches of 5 min, and prints `ID done`
//   once     joins no group. It prints `ID waits`, makes one call that waits up to 5 min, and prints `ID done`.
//            That is longer than any wait of the suite, so only the broker can end the call without its record
import { spawnSync } from 'node:child_process'
import { getPriority, setPriority } from 'node:os'
import { delimiter } from 'node:path'
import { fileURLToPath } from 'node:url'
import { Program } from '../../../test/node/broker-process.ts'
import { SHORT_LIVED_JVM } from '../../../test/soak/apache-kafka.ts'

const path = (name) => fileURLToPath(new URL(name, import.meta.url))
const CLASSES = [path('../../features/groups/target/streams-jars/*'), path('target/classes')].join(delimiter)
const JAVA = ['java', ...SHORT_LIVED_JVM, '-cp', CLASSES, 'Members']
const NODE = [process.execPath, path('members.js')]
const PYTHON = [path('../../clients/python/target/bin/python'), path('members.py')]
const old = (name) => path(`../../lib/old-clients/target/${name}`)
const OLD_JAVA = ['java', ...SHORT_LIVED_JVM, '-cp', [old('jars/*'), old('classes')].join(delimiter), 'OldConsumer']
const OLD_PYTHON = ['env', `PYTHONPATH=${old('kafka-python-2.0.2')}`, ...PYTHON]
const GO = [path('target/members')]

/** Makes a program for Node run with version 2 of Platformatic. */
export const withPlatformatic2 = ([node, ...args]) => [
  node,
  '--import',
  path('../../clients/platformatic/version-2.js'),
  ...args,
]
const PLATFORMATIC_2 = withPlatformatic2(NODE)

const BASIC = ['plain', 'slow']
const GROUP = [...BASIC, 'commits', 'holds', 'watches']

const client = (program, protocol, modes) => ({ program, protocol, modes })

export const CLIENTS = {
  kafkajs: client(NODE, 'classic', GROUP),
  'kafkajs/1.12': client(NODE, 'classic', GROUP),
  platformatic: client(NODE, 'classic', [...GROUP, 'once']),
  'platformatic/consumer': client(NODE, 'consumer', GROUP),
  'platformatic-2': client(PLATFORMATIC_2, 'classic', [...GROUP, 'once', 'idle']),
  'platformatic-2/consumer': client(PLATFORMATIC_2, 'consumer', GROUP),
  kcat: client(NODE, 'classic', ['plain', 'watches']),
  odradek: client(NODE, 'classic', ['plain']),
  java: client(JAVA, 'classic', [...GROUP, 'idle', 'once', 'asks']),
  'java/2.3.1': client(OLD_JAVA, 'classic', ['plain', 'holds']),
  'java/consumer': client(JAVA, 'consumer', [...GROUP, 'static', 'asks']),
  'java/share': client(JAVA, 'share', [...BASIC, 'commits']),
  streams: client(JAVA, 'classic', BASIC),
  'streams/streams': client(JAVA, 'streams', BASIC),
  // In the mode idle librdkafka misses heartbeats, and loses its partitions in production too.
  confluent: client(PYTHON, 'classic', [...GROUP, 'once', 'asks', 'ends']),
  'confluent/consumer': client(PYTHON, 'consumer', [...GROUP, 'static']),
  'confluent/share': client(PYTHON, 'share', BASIC),
  aiokafka: client(PYTHON, 'classic', [...GROUP, 'idle', 'once', 'asks']),
  'kafka-python': client(PYTHON, 'classic', [...GROUP, 'once', 'asks']),
  'kafka-python/2.0.2': client(OLD_PYTHON, 'classic', [...GROUP, 'once', 'asks']),
  'franz-go': client(GO, 'classic', [...GROUP, 'idle', 'once']),
  'franz-go/consumer': client(GO, 'consumer', [...GROUP, 'static']),
  'franz-go/share': client(GO, 'share', BASIC),
  sarama: client(GO, 'classic', [...GROUP, 'once']),
  'kafka-go': client(GO, 'classic', [...GROUP, 'once']),
  // Its Reader commits at intervals, and its single call is Client.Fetch in place of Conn.ReadMessage.
  'kafka-go/other': client(GO, 'classic', ['plain', 'once']),
}

/** A process that runs members. */
export class Host {
  #program
  #members = []

  constructor(command, scratch) {
    this.#program = new Program({ command, cwd: scratch })
    // Its many threads must not starve the broker and the proxy.
    setPriority(this.#program.child.pid, Math.min(getPriority() + 5, 19))
    let rest = ''
    this.#program.child.stdout.on('data', (text) => {
      const lines = (rest + text).split('\n')
      rest = lines.pop()
      for (const line of lines) {
        const [, id, event, text = ''] = /^(\d+) (\w+) ?(.*)/.exec(line) ?? []
        this.#members[id]?.events.push({ event, text })
      }
    })
  }

  /** Returns the member, whose `said(event)` lists the texts that it has printed for this event. */
  start(client, bootstrap, name, mode) {
    const events = []
    const said = (wanted) => events.filter(({ event }) => event === wanted).map(({ text }) => text)
    const member = { events, said, host: this }
    this.#program.child.stdin.write(`${this.#members.push(member) - 1} ${client} ${bootstrap} ${name} ${mode}\n`)
    return member
  }

  /** The last lines of the process if it has ended by itself. */
  get crash() {
    return this.#program.exit?.signal === null ? this.#program.stderr.slice(-2000) : undefined
  }

  signal(name) {
    this.#program.signal(name)
  }

  async kill() {
    if (this.#program.exit !== undefined) return
    // kcat and odradek are its children.
    spawnSync('pkill', ['-KILL', '-P', this.#program.child.pid])
    await this.#program.kill()
  }
}
