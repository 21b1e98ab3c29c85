# Three brokers without listeners, which find their addresses at the start.
x-broker: &broker
  image: wurstmeister/kafka:2.13-2.8.1
  environment:
    HOSTNAME_COMMAND: hostname -i
    KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
    KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS: 1
services:
  zookeeper:
    image: wurstmeister/zookeeper
  kafka-1:
    <<: *broker
    ports: ['127.0.0.1:39092:9092']
  kafka-2:
    <<: *broker
    ports: ['127.0.0.1:39093:9092']
  kafka-3:
    <<: *broker
    ports: ['127.0.0.1:39094:9092']
