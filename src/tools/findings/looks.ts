// A developer looks at the records before asking what is wrong, and such a look must change no diagnosis.

/** The default ids of `odradek consume`, kafka-console-consumer and kcat. */
const LOOKING_CLIENT_IDS = ['odradek-cli', 'console-consumer', 'rdkafka', 'kcat']

/** An application may have such an id too, so this tells only about a reader outside of groups. */
export const isLookingClient = (clientId: string): boolean => LOOKING_CLIENT_IDS.includes(clientId)

/** kafka-console-consumer makes up a group for each run. */
export const isLookingGroup = (groupId: string): boolean => /^console-consumer-\d+$/.test(groupId)
