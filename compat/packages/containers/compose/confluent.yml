# In the style of confluentinc/cp-kafka: a broker for ZooKeeper that has only advertised listeners.
services:
  kafka:
    image: confluentinc/cp-kafka:7.6.0
    ports: ['127.0.0.1:39092:39092']
    environment:
      KAFKA_BROKER_ID: 1
      KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:29092,PLAINTEXT_HOST://localhost:39092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
    volumes: ['data:/var/lib/kafka/data']
    healthcheck:
      test: kafka-topics --bootstrap-server localhost:29092 --list
      interval: 2s
      retries: 60
  setup:
    image: confluentinc/cp-kafka:7.6.0
    depends_on:
      kafka: { condition: service_healthy }
    entrypoint: [/bin/bash, -ec]
    command:
      - |
        cub kafka-ready -b kafka:29092 1 30
        kafka-topics --bootstrap-server kafka:29092 --create --if-not-exists --topic orders --partitions 3
volumes:
  data:
