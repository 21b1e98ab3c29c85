// Takes the place of @confluentinc/kafka-javascript in the shipped tests. That package downloads or compiles librdkafka
// when it is installed, and the tests use only the part of it that imitates kafkajs.
const kafkajs = require('kafkajs')

class Kafka {
  #kafka
  #consumers = 0

  constructor({ kafkaJS }) {
    this.#kafka = new kafkajs.Kafka({ ...kafkaJS, logLevel: kafkajs.logLevel.NOTHING })
  }

  producer() {
    return this.#kafka.producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner })
  }

  consumer({ kafkaJS: { groupId, fromBeginning } }) {
    // The assignor of kafkajs cannot serve members with different topics, so each consumer has its own group.
    const consumer = this.#kafka.consumer({ groupId: `${groupId}-${++this.#consumers}`, maxWaitTimeInMs: 50 })
    return { ...consumer, subscribe: (topics) => consumer.subscribe({ ...topics, fromBeginning }) }
  }
}

exports.KafkaJS = { ...kafkajs, Kafka }
