import odradek = require('odradek')

import { type ClusterOptions, startCluster } from 'odradek'

const options: ClusterOptions = { brokers: 3 }
export const cluster: Promise<odradek.RunningCluster> = startCluster(options)
