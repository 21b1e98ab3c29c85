# ZooKeeper, three brokers, a schema registry and a UI, for `odradek compose` to convert.
x-broker: &broker
  image: confluentinc/cp-kafka:7.6.0
  depends_on: [zookeeper]
x-settings: &settings
  KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT
  KAFKA_DEFAULT_REPLICATION_FACTOR: 3
  KAFKA_MIN_INSYNC_REPLICAS: 2
  KAFKA_CREATE_TOPICS: users:1:3
services:
  zookeeper:
    image: confluentinc/cp-zookeeper:7.6.0
    environment:
      ZOOKEEPER_CLIENT_PORT: 2181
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
    # The other brokers have a quorum without this broker, but need it for the topic `users`.
    command: sh -c 'sleep 15 && exec /etc/confluent/docker/run'
    ports: ['127.0.0.1:39094:39094']
    environment:
      <<: *settings
      KAFKA_BROKER_ID: 3
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka-3:29092,HOST://localhost:39094
  registry:
    image: confluentinc/cp-schema-registry:7.6.0
    depends_on: [kafka-1, kafka-2, kafka-3]
    ports: ['127.0.0.1:38081:8081']
    environment:
      SCHEMA_REGISTRY_HOST_NAME: registry
      SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS: kafka-1:29092
  ui:
    image: provectuslabs/kafka-ui:v0.7.2
    depends_on: [registry]
    ports: ['127.0.0.1:38080:8080']
    environment:
      KAFKA_CLUSTERS_0_BOOTSTRAPSERVERS: kafka-1:29092
  setup:
    image: confluentinc/cp-kafka:7.6.0
    depends_on: [kafka-1, kafka-2, kafka-3]
    command: >
      bash -c 'cub kafka-ready -b kafka-1:29092 3 120 &&
      kafka-topics --bootstrap-server kafka-1:29092 --create --topic orders --partitions 3 --replication-factor 3'
