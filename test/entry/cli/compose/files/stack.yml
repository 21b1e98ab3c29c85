# The stack of the shop.
version: '3.8'

x-kafka: &kafka
  image: confluentinc/cp-kafka:${CONFLUENT_VERSION:-7.6.0}
  depends_on: [zookeeper]

x-settings: &settings
  KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INSIDE:PLAINTEXT,HOST:PLAINTEXT
  KAFKA_INTER_BROKER_LISTENER_NAME: INSIDE

services:
  zookeeper:
    image: confluentinc/cp-zookeeper:7.6.0
    volumes:
      - zookeeper:/var/lib/zookeeper/data

  # The first broker.
  kafka1:
    <<: *kafka
    ports:
      - "9092:9092" # for the host
    environment:
      <<: *settings
      KAFKA_BROKER_ID: 1
      KAFKA_ADVERTISED_LISTENERS: INSIDE://kafka1:9093,HOST://${HOST_IP:-localhost}:9092

  kafka2:
    <<: *kafka
    environment:
      <<: *settings
      KAFKA_BROKER_ID: 2
      KAFKA_ADVERTISED_LISTENERS: INSIDE://kafka2:9093,HOST://localhost:9094

  registry:
    image: confluentinc/cp-schema-registry:7.6.0
    container_name: schemas
    ports: ['18081:8085']
    environment:
      SCHEMA_REGISTRY_LISTENERS: http://0.0.0.0:8085

  ui:
    image: provectuslabs/kafka-ui
    ports:
      - 8080:8080

  topics:
    image: confluentinc/cp-kafka:7.6.0
    depends_on:
      - kafka1
    command: >
      bash -c "cub kafka-ready -b kafka1:9093 1 60 &&
      kafka-topics --bootstrap-server kafka1:9093 --create --topic orders"

  connect:
    image: confluentinc/cp-kafka-connect:7.6.0
    depends_on:
      zookeeper: { condition: service_started }
      kafka1: { condition: service_started }
      registry: { condition: service_healthy }
    environment:
      VERSION: 1.10
      EMPTY:

volumes:
  zookeeper:
  database:
