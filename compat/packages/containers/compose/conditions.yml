# Two brokers start only when the first is healthy.
x-broker: &broker
  image: confluentinc/cp-kafka:7.6.0
  healthcheck:
    test: kafka-topics --bootstrap-server localhost:29092 --list
    interval: 2s
    retries: 60
x-settings: &settings
  KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT
  KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS: 1
services:
  zookeeper:
    image: confluentinc/cp-zookeeper:7.6.0
  kafka-1:
    <<: *broker
    ports: ['127.0.0.1:39092:39092']
    environment:
      <<: *settings
      KAFKA_BROKER_ID: 1
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka-1:29092,HOST://localhost:39092
  kafka-2:
    <<: *broker
    depends_on: { kafka-1: { condition: service_healthy } }
    ports: ['127.0.0.1:39093:39093']
    environment:
      <<: *settings
      KAFKA_BROKER_ID: 2
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka-2:29092,HOST://localhost:39093
  kafka-3:
    <<: *broker
    depends_on: { kafka-1: { condition: service_healthy } }
    ports: ['127.0.0.1:39094:39094']
    environment:
      <<: *settings
      KAFKA_BROKER_ID: 3
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka-3:29092,HOST://localhost:39094
