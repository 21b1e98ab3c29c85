const DEFAULT_THREADS = 4

/** The size of libuv's thread pool, which runs file operations and name look-ups. */
export const poolThreads = (): number => Number.parseInt(process.env.UV_THREADPOOL_SIZE ?? '', 10) || DEFAULT_THREADS
