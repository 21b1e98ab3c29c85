// The cases that run in each language. The service `billing` takes 300 ms for an order, and copies it to `invoices` unless
// it is `cancelled`. After the invoice for `poison` it ends without a commit, and after that for `dies` it stays connected and
// does nothing more. It fetches `flaky` again and again for 5 seconds. The service `mailer` takes 2 seconds for an invoice.
//
// `commits` is `each` (after the handler), `interval` (every 5 seconds) or `never`. `runs` lists the groups that run, and
// `services` those that are declared; both are `billing` by default. `between` and `strict` are the fixture's options.
// With `isSeeded`, the topic `prices` has a seed of one record, which the step `seeded` expects.
// A test has these steps, and `setup` has those before the first test:
//   write:X  writes an order          await:X  waits for its invoice     idle  waits until the service is idle
//   count:N  expects N invoices       kill:N   kills a node              joined:G  waits for a group
//   send:X   writes an invoice with a producer that outlives the tests
//   read     reads an invoice with a consumer of its own, and closes that
//   declare, withdraw, start   declare billing, expect its stop, and start a new instance
//
// `fails` matches the failure that a test has alone, and `failsWithoutRestart` the one that it has if the fixture cannot
// replace a service. `warns` matches what the run must print. A case with `only` is for these runners.

const ONE_OF_EACH = ['Node', 'pytest', 'Spring', 'Go']
/** Node's fixture and Spring never reset unless they are asked to, and they restart and declare their services themselves. */
const WITHOUT_RESTART = ['pytest', 'RegisterExtension', 'Go']
const STALLED = /service billing has committed nothing since the test [^\n]*guilty/
const ONLY_PRODUCES = { runs: '', services: '' }
const sends = { steps: 'send:paid count:1' }
const withMailer = { runs: 'billing,mailer', only: ONE_OF_EACH }
const mailerIsReady = { steps: 'joined:mailer' }
const leavesWork = { steps: 'write:first write:second await:first' }

/** The test `wrong` would pass on the second invoice of the test before it, and `right` would fail. */
const afterBusyTests = {
  busy: leavesWork,
  wrong: { steps: 'write:cancelled idle count:1', fails: /found 0 invoices.*orders-0 offset \d+ [^\n]*cancelled/s },
  again: leavesWork,
  right: { steps: 'write:cancelled idle count:0' },
}

export const RIGHT_SUITE = {
  ...withMailer,
  services: 'billing,mailer',
  tests: {
    busy: { steps: 'write:first await:first' },
    right: afterBusyTests.right,
    reads: { steps: 'write:paid read' },
    last: afterBusyTests.right,
  },
}

export const CASES = {
  'a busy service': { tests: afterBusyTests },
  'a crash': {
    tests: {
      guilty: { steps: 'write:poison await:poison', fails: /service billing has crashed.*value poison/s },
      next: { steps: 'write:paid idle count:1', failsWithoutRestart: /has crashed during the test [^\n]*guilty/ },
    },
  },
  'a commit every 5 s': { commits: 'interval', tests: afterBusyTests, warns: /for the commit of service billing/ },
  // No commit shows the end of the work, so the run says that later tests are not isolated.
  'no commit': {
    commits: 'never',
    strict: false,
    tests: {
      busy: leavesWork,
      wrong: { steps: 'write:cancelled write:last await:last count:2', fails: /found 1 invoices/ },
      right: { steps: 'write:cancelled write:last await:last count:1' },
    },
    warns: /may now reach into the next test: it reads orders without a commit/,
  },
  // One of the nodes is the group's coordinator, and one leads each topic.
  'a killed node': {
    brokers: 3,
    tests: Object.fromEntries(
      [1, 2, 3].flatMap((node) => [
        [`kills${node}`, { steps: `kill:${node}` }],
        [`after${node}`, { steps: 'write:paid idle count:1' }],
      ]),
    ),
  },
  'a producer, with a clear': {
    ...ONLY_PRODUCES,
    only: [...ONE_OF_EACH, 'RegisterExtension'],
    between: 'clear',
    strict: true,
    tests: { first: sends, second: sends, third: sends },
  },
  'a producer, with a reset': {
    ...ONLY_PRODUCES,
    only: ['Node', ...WITHOUT_RESTART],
    between: 'reset',
    strict: true,
    tests: { first: sends, second: { steps: 'count:0' } },
  },
  'a producer, with an unasked reset': {
    ...ONLY_PRODUCES,
    only: WITHOUT_RESTART,
    tests: { first: sends, second: { steps: 'count:0' } },
    warns: /although client \S+ is connected.*set the option between to clear/,
  },
  'a producer, with an unasked reset, strict': {
    ...ONLY_PRODUCES,
    only: WITHOUT_RESTART,
    strict: true,
    tests: { first: sends, second: { ...sends, fails: /strict: a test without services begins with a reset/ } },
  },
  'a dead handler, not strict': {
    only: ONE_OF_EACH,
    strict: false,
    tests: {
      before: { steps: 'write:paid idle count:1' },
      guilty: { steps: 'write:dies await:dies' },
      next: { steps: 'count:1', fails: /found 0 invoices/, failsWithoutRestart: STALLED },
    },
    warns: /service billing has not finished the records of the test [^\n]*guilty/,
  },
  'a dead handler': {
    only: [...ONE_OF_EACH, 'aiokafka', 'RegisterExtension'],
    tests: {
      before: { steps: 'write:paid idle count:1' },
      guilty: { steps: 'write:dies await:dies', fails: /strict: service billing has not finished.*value dies/s },
      next: { steps: 'write:paid', failsWithoutRestart: STALLED },
    },
  },
  'retries for seconds': {
    only: ONE_OF_EACH,
    tests: { retries: { steps: 'write:flaky' }, next: { steps: 'write:paid idle count:1' } },
  },
  'an undeclared group, not strict': {
    ...withMailer,
    strict: false,
    tests: { ready: mailerIsReady, guilty: { steps: 'write:paid await:paid' }, next: { steps: 'idle' } },
    warns: /group mailer outlives tests[^\n]*guilty/,
  },
  'an undeclared group, strict': {
    ...withMailer,
    tests: {
      ready: mailerIsReady,
      before: afterBusyTests.right,
      guilty: { steps: 'write:paid await:paid', fails: /strict: group mailer outlives tests/ },
      next: afterBusyTests.right,
    },
  },
  'an undeclared return, strict': {
    only: WITHOUT_RESTART,
    services: '',
    between: 'clear',
    strict: true,
    setup: 'declare write:paid idle withdraw write:poison await:poison',
    tests: {
      before: { steps: 'count:0' },
      guilty: { steps: 'start write:poison await:poison', fails: /strict: group billing has joined again/ },
    },
  },
  seeds: {
    only: ONE_OF_EACH,
    isSeeded: true,
    tests: { first: { steps: 'seeded write:paid idle count:1' }, second: { steps: 'seeded write:paid idle count:1' } },
  },
  'a right suite, strict': RIGHT_SUITE,
}
