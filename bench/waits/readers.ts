// A reader is a program with a client at its defaults. It joins the group NAME, subscribes to the topic NAME, and prints
// the value of each record. compat/features/waits/install.sh builds the readers.
import { delimiter, join } from 'node:path'
import { ROOT } from '../../test/node/broker-process.ts'

const path = (name: string): string => join(ROOT, 'compat', name)
const CLASSES = [path('features/groups/target/streams-jars/*'), path('features/waits/target/classes')].join(delimiter)
const JVM = ['java', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1']
const JAVA = [...JVM, '-cp', CLASSES, 'Reader']
const NODE = [process.execPath, path('features/waits/reader.js')]
const PYTHON = [path('clients/python/target/bin/python'), path('features/waits/reader.py')]
const GO = [path('features/waits/target/reader')]

const reader =
  (program: readonly string[], client: string) =>
  (bootstrap: string, name: string): string[] => [...program, client, bootstrap, name]

/** @public One reader for each client library, for compat/features/waits. */
export const LIBRARIES = {
  kafkajs: reader(NODE, 'kafkajs'),
  '@platformatic/kafka': reader(NODE, 'platformatic'),
  kcat: (bootstrap: string, name: string): string[] => ['kcat', '-b', bootstrap, '-qu', '-G', name, name],
  Java: reader(JAVA, 'consumer'),
  'confluent-kafka': reader(PYTHON, 'classic'),
  aiokafka: reader(PYTHON, 'aiokafka'),
  'kafka-python': reader(PYTHON, 'kafka-python'),
  'franz-go': reader(GO, 'franz-go'),
  sarama: reader(GO, 'sarama'),
  'kafka-go': reader(GO, 'kafka-go'),
}

export const READERS = {
  ...LIBRARIES,
  'KIP-848': reader(PYTHON, 'consumer'),
  Streams: reader(JAVA, 'streams/classic'),
  'KIP-1071': reader(JAVA, 'streams/streams'),
  share: reader(JAVA, 'share'),
}

const old = (name: string): string => path(`lib/old-clients/target/${name}`)
const kafkaPython = (version: string) =>
  reader(['env', `PYTHONPATH=${old(`kafka-python-${version}`)}`, ...PYTHON], 'kafka-python')

export const OLD_VERSIONS = {
  'kafkajs 1.12': reader(NODE, 'kafkajs/1.12'),
  'kafka-python 2.0.2': kafkaPython('2.0.2'),
  'kafka-python 2.2.15': kafkaPython('2.2.15'),
  'Java 2.3.1': reader([...JVM, '-cp', [old('jars/*'), old('classes')].join(delimiter), 'OldConsumer'], 'consumer'),
}
export type Client = keyof typeof READERS | keyof typeof OLD_VERSIONS
