services:
    zk:
        image: zookeeper:3.9
    kafka:
        image: docker.io/bitnami/kafka:3.4
        depends_on:
        - zk
        environment:
        - KAFKA_CFG_ZOOKEEPER_CONNECT=zk:2181
        # Development only.
        - ALLOW_PLAINTEXT_LISTENER=yes
        healthcheck:
            test: kafka-topics.sh --zookeeper zk:2181 --list
        networks: [back]
    kafdrop:
        image: obsidiandynamics/kafdrop
        networks: [back]
        ports:
        - target: 9000
          published: 19000
    app:
        build: .
        links:
        - zk
        - kafdrop:ui
        - database
networks:
    back:
