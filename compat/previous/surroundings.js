/** Where the work runs. A limit of memory holds for each process. */
export const SURROUNDINGS = {
  layout: {
    'one node': { brokers: 1, processes: 1 },
    '--brokers 3': { brokers: 3, processes: 1 },
    'three processes': { brokers: 3, processes: 3 },
  },
  memory: { 'no limit': {}, '1 GiB': { mib: 1024 }, '256 MiB': { mib: 256 } },
  security: { plain: {}, 'TLS with SCRAM and ACLs': { hasLogins: true } },
  path: { direct: {}, proxies: { hasProxies: true } },
}
