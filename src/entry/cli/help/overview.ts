/** The text of `odradek --help`. It must fit one screen of 50 lines and 80 columns. */
export const OVERVIEW = `odradek <command>: a Kafka-wire-compatible broker and its tools

Examples:
  odradek start --topic orders:3 --console
  odradek consume orders --from-beginning
  odradek run -- npm test

Run and test:
  odradek start         run a broker or a cluster; the default command
  odradek run           run a command, such as npm test, beside a broker
  odradek control       inject faults, move the clock, wait and reset
  odradek chaos         find the records that a program loses or duplicates
  odradek compose       put Odradek in place of Kafka in a compose file

See what happens:
  odradek doctor        say what goes wrong in a cluster and its clients
  odradek watch         print who writes, joins, receives and commits
  odradek trace         find a record, and what each group did with it
  odradek console       serve the web console for any Kafka cluster

Work with data:
  odradek produce       write each line of standard input as a record
  odradek consume       print records, one per line
  odradek topics        create, describe, alter, truncate and delete topics
  odradek groups        show consumer lag, reset offsets, delete groups
  odradek transactions  list transactions, and abort hanging ones
  odradek schemas       manage the schemas of a schema registry
  odradek dump          back up any Kafka, for start --load

Operate a cluster:
  odradek cluster       show the brokers, and whether a node may stop
  odradek quorum        show the metadata quorum, and change its voters
  odradek healthcheck   succeed if a broker answers
  odradek configs       show and change dynamic configs
  odradek features      list and set feature levels
  odradek users         manage users with SCRAM passwords
  odradek acls          manage ACLs
  odradek quotas        manage quotas of clients
  odradek reassign      move replicas between brokers or disks
  odradek elect         elect partition leaders
  odradek storage       format, inspect and repair log directories
  odradek scrub         read all logs now, and repair damage
  odradek dump-log      print or verify the files of logs

"odradek COMMAND --help" has the options of a command, and --version the build.
"odradek completion" prints the completion for bash, zsh and fish.
Apache Kafka's tools are commands too: kafka-topics, kafka-configs and others.`
