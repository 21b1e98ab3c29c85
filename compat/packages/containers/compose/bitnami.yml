# In the style of bitnami/kafka: variables with KAFKA_CFG_, and a volume at /bitnami.
services:
  kafka:
    image: bitnami/kafka:3.7
    ports: ['127.0.0.1:39092:39092']
    environment:
      - ALLOW_PLAINTEXT_LISTENER=yes
      - KAFKA_ENABLE_KRAFT=yes
      - KAFKA_CFG_NODE_ID=0
      - KAFKA_CFG_PROCESS_ROLES=controller,broker
      - KAFKA_CFG_LISTENERS=PLAINTEXT://:29092,CONTROLLER://:9093,EXTERNAL://:39092
      - KAFKA_CFG_ADVERTISED_LISTENERS=PLAINTEXT://kafka:29092,EXTERNAL://localhost:39092
      - KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:PLAINTEXT,EXTERNAL:PLAINTEXT,PLAINTEXT:PLAINTEXT
      - KAFKA_CFG_CONTROLLER_QUORUM_VOTERS=0@kafka:9093
      - KAFKA_CFG_CONTROLLER_LISTENER_NAMES=CONTROLLER
    volumes: ['data:/bitnami']
    healthcheck:
      test: kafka-topics.sh --bootstrap-server localhost:29092 --list
      interval: 2s
      retries: 60
  setup:
    image: bitnami/kafka:3.7
    depends_on:
      kafka: { condition: service_healthy }
    working_dir: /opt/bitnami/kafka/bin
    command: bash -c './kafka-topics.sh --bootstrap-server kafka:29092 --create --topic orders --partitions 3'
volumes:
  data:
