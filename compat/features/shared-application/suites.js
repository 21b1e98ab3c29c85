// Each suite starts a shop once, whose stages pass an order from `orders` over `accepted` and `invoices` to `parcels`.
// The stage FILTERING_STAGE drops cancelled orders. For each of ORDERS a test clears the topics, writes the order,
// waits until the shop is idle, and checks the parcels and that no group has rebalanced.
import { delimiter } from 'node:path'
import { fileURLToPath } from 'node:url'

const path = (name) => fileURLToPath(new URL(name, import.meta.url))
const ODRADEK = path('../../../bin/odradek.js')
const CLASSES = ['spring/target/odradek-junit.jar', 'spring/target/classes', 'spring/target/jars/*'].map(path)

const underNodeTest = (library) => (brokers) => ({
  command: [process.execPath, '--test-reporter=tap', path('node/shop.test.js')],
  env: { LIBRARY: library, BROKERS: String(brokers) },
  passed: /^ +ok \d+ - (\w+-\d+)/gm,
  failed: /^ +not ok \d+ - (\w+-\d+)/gm,
  durations: /^ {6}duration_ms: ([\d.]+)/gm,
})

/** The patterns find the names of the tests, and their durations in `unitMs`, in what the runner prints. */
export const SUITES = {
  kafkajs: underNodeTest('kafkajs'),
  NestJS: underNodeTest('nestjs'),
  pytest: (brokers) => ({
    command: [
      ...[process.execPath, ODRADEK, 'run', '--port=0', '--controls=0'],
      ...(brokers === 1 ? [] : [`--brokers=${brokers}`, '-c', 'broker.session.timeout.ms=60000']),
      ...['orders', 'accepted', 'invoices', 'parcels'].map((topic) => `--topic=${topic}:3`),
      ...['--', path('pytest/target/bin/pytest'), '-v', '--tb=short', '--durations=0', '-p', 'no:cacheprovider'],
      path('pytest/test_shop.py'),
    ],
    env: { PYTHONPATH: path('../../../python'), PYTHONDONTWRITEBYTECODE: '1' },
    passed: /\[(\w+-\d+)\] PASSED/g,
    failed: /\[(\w+-\d+)\] FAILED/g,
    durations: /^([\d.]+)s call/gm,
    unitMs: 1000,
  }),
  'Spring Boot': (brokers) => ({
    command: [
      ...['java', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1', '-cp', CLASSES.join(delimiter)],
      ...['org.junit.platform.console.ConsoleLauncher', 'execute', `--select-class=shop.ShopTest$On${brokers}`],
      ...['--details=verbose', '--details-theme=ascii', '--disable-ansi-colors'],
    ],
    env: { ODRADEK_BIN: ODRADEK },
    passed: /-- (\w+-\d+)\n(?:(?!.*status:).*\n)*.*status: \[OK\]/g,
    failed: /-- (\w+-\d+)\n(?:(?!.*status:).*\n)*.*status: \[X\]/g,
    durations: /duration: (\d+) ms/g,
  }),
}
