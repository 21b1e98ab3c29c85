// Lets a test's teardowns run before its t.testdir() is removed. tap does these two in the order of their first use, so
// it would remove the directory under a broker that still writes.
export const tearDownFirst = (root) => root.beforeEach((t) => t.teardown(() => {}))
