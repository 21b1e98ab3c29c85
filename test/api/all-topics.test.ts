import t from 'tap'
import { MetadataResponse } from '../../protocol/api/03-metadata.ts'
import { Reader } from '../../protocol/wire/reader.ts'
import { Writer } from '../../protocol/wire/writer.ts'
import { AllTopics } from '../../src/api/all-topics.ts'

t.test('a topic is described again only if it, the brokers, the listener or the version differ', async (t) => {
  const described: string[] = []
  const all = new AllTopics(({ name }) => {
    described.push(name)
    return { errorCode: 0, name, isInternal: false, partitions: [] }
  })
  const [a, b, brokers] = [{ name: 'a' }, { name: 'b' }, new Map()]
  const topicsOf = (...topics: { name: string }[]) => ({ byName: new Map(topics.map((one) => [one.name, one])) })
  const first = { topics: topicsOf(a, b), cluster: { brokers } }
  /** Returns the names on the wire, and those that were described for them. */
  function ask(image: object, { apiVersion = 9, listener = 'A', hidden = '' } = {}) {
    const topics = all.list(image as never, (name) => name !== hidden, {
      apiVersion,
      connection: { listener },
    } as never)
    const writer = new Writer()
    MetadataResponse.encode(writer, apiVersion, { brokers: [], clusterId: null, controllerId: 1, topics })
    const sent = MetadataResponse.decode(new Reader(writer.finishContiguous()), apiVersion).topics
    return `${sent.map(({ name }) => name)} / ${described.splice(0)}`
  }
  t.equal(ask(first, { hidden: 'a' }), 'b / b')
  t.equal(ask(first), 'a,b / a')
  t.equal(ask(first), 'a,b / ')
  t.equal(ask(first, { hidden: 'b' }), 'a / ', 'the rights of one client are not those of the next')
  t.equal(ask({ ...first, topics: topicsOf(a, { name: 'b' }) }), 'a,b / b')
  t.equal(ask({ ...first, topics: topicsOf(a) }), 'a / ')
  t.equal(ask(first, { apiVersion: 1 }), 'a,b / a,b')
  t.equal(ask(first, { listener: 'B' }), 'a,b / a,b')
  t.equal(ask({ ...first, cluster: { brokers: new Map() } }), 'a,b / a,b')
})
