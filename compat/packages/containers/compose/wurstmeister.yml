# In the style of wurstmeister/kafka: topics from a variable, and a health check with nc.
services:
  kafka:
    image: wurstmeister/kafka:2.13-2.8.1
    ports: ['127.0.0.1:39092:39092']
    environment:
      KAFKA_BROKER_ID: -1
      KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
      KAFKA_LISTENERS: INSIDE://:29092,OUTSIDE://:39092
      KAFKA_ADVERTISED_LISTENERS: INSIDE://kafka:29092,OUTSIDE://localhost:39092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INSIDE:PLAINTEXT,OUTSIDE:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: INSIDE
      KAFKA_CREATE_TOPICS: orders:3:1,users:1:1:compact
    volumes: ['data:/kafka']
    healthcheck:
      test: [CMD, nc, -z, localhost, '29092']
      interval: 2s
      retries: 60
  setup:
    image: wurstmeister/kafka:2.13-2.8.1
    depends_on:
      kafka: { condition: service_healthy }
    command: sh -c '$$KAFKA_HOME/bin/kafka-topics.sh --bootstrap-server kafka:29092 --describe --topic users | grep compact'
volumes:
  data:
