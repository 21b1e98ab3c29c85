import type { Command } from './common/command.ts'

/** The commands that need nothing of the broker's code, so that a smaller bundle can run them (ADR 1). */
export const CLIENT_COMMANDS = new Map<string | undefined, () => Promise<Command>>([
  ['topics', async () => (await import('./topics/topics.ts')).topicsCommand],
  ['groups', async () => (await import('./groups/groups.ts')).groupsCommand],
  ['transactions', async () => (await import('./transactions/transactions.ts')).transactionsCommand],
  ['configs', async () => (await import('./configs.ts')).configsCommand],
  ['acls', async () => (await import('./acls.ts')).aclsCommand],
  ['users', async () => (await import('./users.ts')).usersCommand],
  ['quotas', async () => (await import('./quotas.ts')).quotasCommand],
  ['produce', async () => (await import('./produce/produce.ts')).produceCommand],
  ['consume', async () => (await import('./consume/consume.ts')).consumeCommand],
  ['trace', async () => (await import('./watch/trace.ts')).traceCommand],
  ['schemas', async () => (await import('./schemas.ts')).schemasCommand],
  ['cluster', async () => (await import('./cluster.ts')).clusterCommand],
  ['features', async () => (await import('./features.ts')).featuresCommand],
  ['elect', async () => (await import('./elect.ts')).electCommand],
  ['healthcheck', async () => (await import('./healthcheck.ts')).healthcheckCommand],
])
