# The stack of the shop.
version: '3.8'

x-kafka: &kafka
  image: odradek

x-settings: &settings
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INSIDE:PLAINTEXT,HOST:PLAINTEXT
  KAFKA_INTER_BROKER_LISTENER_NAME: INSIDE

services:
  # The first broker.
  kafka1:
    <<: *kafka
    ports:
      - "9092:9092" # for the host
      - "18081:8085"
      - "8080:8080"
    environment:
      <<: *settings
      KAFKA_BROKER_ID: 1
      KAFKA_ADVERTISED_LISTENERS: INSIDE://kafka1:9093,HOST://${HOST_IP:-localhost}:9092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INSIDE:PLAINTEXT,HOST:PLAINTEXT,CONTROLLER:PLAINTEXT
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka1:9095,2@kafka2:9095
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_LISTENERS: INSIDE://0.0.0.0:9093,HOST://0.0.0.0:9092,CONTROLLER://0.0.0.0:9095
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 2
      KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: 2
      KAFKA_SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR: 2
      KAFKA_ODRADEK_CONSOLE_PASSWORD: ${ODRADEK_CONSOLE_PASSWORD:-odradek}
    command: start --schema-registry 8085 --console 8080
    networks:
      default:
        aliases:
          - registry
          - schemas
          - ui

  kafka2:
    <<: *kafka
    environment:
      <<: *settings
      KAFKA_BROKER_ID: 2
      KAFKA_ADVERTISED_LISTENERS: INSIDE://kafka2:9093,HOST://localhost:9094
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INSIDE:PLAINTEXT,HOST:PLAINTEXT,CONTROLLER:PLAINTEXT
      KAFKA_NODE_ID: 2
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka1:9095,2@kafka2:9095
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_LISTENERS: INSIDE://0.0.0.0:9093,HOST://0.0.0.0:9094,CONTROLLER://0.0.0.0:9095
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 2
      KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: 2
      KAFKA_SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR: 2
      KAFKA_ODRADEK_CONSOLE_PASSWORD: ${ODRADEK_CONSOLE_PASSWORD:-odradek}
    command: start --schema-registry 8085 --console 8080
    networks:
      default:
        aliases:
          - registry
          - schemas
          - ui

  topics:
    image: odradek
    depends_on:
      - kafka1
    command: >
      bash -c "cub kafka-ready -b kafka1:9093 1 60 &&
      kafka-topics --bootstrap-server kafka1:9093 --create --topic orders"

  connect:
    image: confluentinc/cp-kafka-connect:7.6.0
    depends_on:
      kafka1: { condition: service_healthy }
    environment:
      VERSION: 1.10
      EMPTY:

volumes:
  database:
