/** What NestJS and Kafka Streams append to the id of an application, and what people append themselves. */
const SUFFIX = /(?<=.)(?:(?:-[\da-f-]{36})?-StreamThread-\d+-.*|-(?:server|client|consumer|producer)(?:-\d+)?)$/

/** Returns the name that the client ids of one service have in common. It also applies to the ids of its groups. */
export const serviceName = (id: string): string => id.replace(SUFFIX, '')
