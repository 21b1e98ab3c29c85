# Three brokers with an authorizer, whose clients do not log in.
x-broker: &broker
  image: confluentinc/cp-kafka:7.6.0
x-settings: &settings
  KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT
  KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS: 1
  KAFKA_AUTHORIZER_CLASS_NAME: kafka.security.authorizer.AclAuthorizer
  KAFKA_ALLOW_EVERYONE_IF_NO_ACL_FOUND: 'true'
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
    ports: ['127.0.0.1:39093:39093']
    environment:
      <<: *settings
      KAFKA_BROKER_ID: 2
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka-2:29092,HOST://localhost:39093
  kafka-3:
    <<: *broker
    ports: ['127.0.0.1:39094:39094']
    environment:
      <<: *settings
      KAFKA_BROKER_ID: 3
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka-3:29092,HOST://localhost:39094
