import assert from 'node:assert/strict'
import { background, output, until } from './programs.js'

/** kcat, with a bootstrap address and settings of librdkafka. */
export class Client {
  #args

  constructor(bootstrap, settings = {}) {
    this.#args = ['-b', bootstrap, '-m', '30', ...Object.entries(settings).flatMap((one) => ['-X', one.join('=')])]
  }

  async metadata(...args) {
    return JSON.parse(await output('kcat', [...this.#args, '-L', '-J', ...args]))
  }

  async addresses() {
    return (await this.metadata()).brokers.map(({ name }) => name).sort()
  }

  async partitions() {
    return (await this.metadata()).topics.flatMap(({ partitions }) => partitions)
  }

  write(topic, value) {
    return output('kcat', [...this.#args, '-P', '-t', topic], value)
  }

  /** Returns the keys of a topic's records, or another field of kcat's format. */
  async read(topic, field = '%k') {
    return (await output('kcat', [...this.#args, '-C', '-e', '-q', '-t', topic, '-f', `${field}\n`])).split('\n')
  }

  /** Writes to an empty topic with acks=all while `action` runs. Returns the count of records, each of which it has read once. */
  async writeDuring(topic, action) {
    const producer = background('kcat', [
      ...this.#args,
      '-P',
      '-E',
      '-t',
      topic,
      '-K:',
      '-X',
      'enable.idempotence=true',
    ])
    let count = 0
    const timer = setInterval(() => {
      for (let index = 0; index < 20; index++) producer.stdin.write(`${count++}:${'x'.repeat(1000)}\n`)
    }, 100)
    try {
      await output('kcat', [...this.#args, '-C', '-t', topic, '-c', '1'])
      await action()
    } finally {
      clearInterval(timer)
      producer.stdin.end()
    }
    await until(
      () => `all records are acknowledged:\n${producer.log}`,
      () => producer.code !== undefined,
    )
    assert.equal(producer.code, 0, producer.log)
    const keys = await this.read(topic)
    assert.deepEqual({ read: keys.length, distinct: new Set(keys).size }, { read: count, distinct: count })
    return count
  }
}
