/**
 * Where the work runs. A limit of memory holds for each process.
 * The large works have `size` of their records, groups and producers: all of them where memory is tight.
 */
export const SURROUNDINGS = {
  layout: {
    'one node': { brokers: 1, processes: 1 },
    '--brokers 3': { brokers: 3, processes: 1 },
    'three processes': { brokers: 3, processes: 3 },
  },
  memory: {
    'no limit': { size: 0.25 },
    '1 GiB': { mib: 1024, size: 0.25 },
    '256 MiB': { mib: 256, size: 1 },
    '128 MiB with console and metrics': {
      needs: ['one node', 'plain'],
      mib: 128,
      size: 0.25,
      hasConsole: true,
      hasMetrics: true,
    },
    '128 MiB with metrics': { isOnlyKnown: true, mib: 128, size: 0.25, hasMetrics: true },
  },
  security: { plain: {}, 'TLS with SCRAM and ACLs': { hasLogins: true } },
  path: { direct: {}, proxies: { hasProxies: true } },
  start: {
    'one start': {},
    'late voters': { needs: 'three processes', lateMs: 6000 },
    'private names': { isOnlyKnown: true, ownName: 'controller.invalid' },
  },
}
