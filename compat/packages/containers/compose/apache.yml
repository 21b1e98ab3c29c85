# In the style of apache/kafka: KRaft, and scripts with their whole path.
services:
  kafka:
    image: apache/kafka:4.0.0
    ports: ['127.0.0.1:39092:39092']
    environment:
      CLUSTER_ID: 5L6g3nShT-eMCtK--X86sw
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_LISTENERS: PLAINTEXT://kafka:29092,CONTROLLER://kafka:29093,HOST://0.0.0.0:39092
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:29092,HOST://localhost:39092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka:29093
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_LOG_DIRS: /tmp/kraft-combined-logs
    volumes: ['data:/tmp/kraft-combined-logs']
    healthcheck:
      test: [CMD, /opt/kafka/bin/kafka-broker-api-versions.sh, --bootstrap-server, 'kafka:29092']
      interval: 2s
      retries: 60
  setup:
    image: apache/kafka:4.0.0
    depends_on:
      kafka: { condition: service_healthy }
    command: /opt/kafka/bin/kafka-topics.sh --bootstrap-server kafka:29092 --create --topic orders --partitions 3
volumes:
  data:
