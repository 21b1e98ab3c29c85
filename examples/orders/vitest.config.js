// The waits of Odradek give up after 10 seconds, with a message that names the cause. Vitest must wait longer than that.
export default { test: { testTimeout: 15_000, hookTimeout: 30_000 } }
