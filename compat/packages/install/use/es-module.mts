import { type BrokerOptions, type RunningBroker, startBroker, VERSION } from 'odradek'

const options: BrokerOptions = { port: 0, logLevel: 'warn' }
export const broker: Promise<RunningBroker> = startBroker(options)
export const version: string = VERSION
