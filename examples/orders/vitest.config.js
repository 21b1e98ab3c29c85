// Some tests wait for several retries of kafkajs, which can take more than Vitest's 5 seconds on a busy machine.
export default { test: { testTimeout: 15_000 } }
