# In the style of Debezium's image, whose own variables have no prefix.
services:
  kafka:
    image: debezium/kafka:3.2
    ports: ['127.0.0.1:39092:39092']
    environment:
      - CLUSTER_ID=MkU3OEVBNTcwNTJENDM2Qk
      - NODE_ID=2
      - NODE_ROLE=combined
      - KAFKA_CONTROLLER_QUORUM_VOTERS=2@kafka:9093
      - KAFKA_LISTENERS=PLAINTEXT://0.0.0.0:39092,CONTROLLER://kafka:9093
      - KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:39092
    volumes: ['data:/kafka/data']
volumes:
  data:
