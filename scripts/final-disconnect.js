// Keeps a kafkajs consumer from restarting after its disconnect(). kafkajs cancels only a restart whose timer is set. A
// consumer that is crashing or joining at that moment restarts for ever, and the process of the tests never ends.
import { Kafka } from 'kafkajs'

const create = Kafka.prototype.consumer

Kafka.prototype.consumer = function (config) {
  const consumer = create.call(this, config)
  const { run, disconnect, stop } = consumer
  let isDisconnected = false
  // kafkajs sets the timer right after this event.
  consumer.on(consumer.events.CRASH, () => isDisconnected && queueMicrotask(stop))
  consumer.run = (options) => {
    isDisconnected = false
    return run(options)
  }
  consumer.disconnect = () => {
    isDisconnected = true
    return disconnect()
  }
  return consumer
}
