import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.GroupNotEmptyException;
import org.apache.kafka.common.errors.TopicExistsException;
import org.apache.kafka.common.errors.UnknownTopicOrPartitionException;

/** Scenarios for the admin client. */
final class AdminScenarios {
    private AdminScenarios() {}

    static void register() {
        Runner.scenario("admin: topics, partitions and configurations", AdminScenarios::topics);
        Runner.scenario("admin: offsets of partitions and of groups", AdminScenarios::offsets);
    }

    private static void topics() throws Exception {
        String topic = Runner.unique("admin");
        var definition = new NewTopic(topic, 2, (short) 1).configs(Map.of("retention.ms", "86400000"));
        var resource = new ConfigResource(ConfigResource.Type.TOPIC, topic);
        try (Admin admin = Clients.admin()) {
            Runner.assertEquals(1, admin.describeCluster().nodes().get().size(), "brokers");
            var created = admin.createTopics(List.of(definition)).config(topic).get();
            Runner.assertEquals("86400000", created.get("retention.ms").value(), "retention.ms in the response");
            Runner.assertThrows(TopicExistsException.class, () -> admin.createTopics(List.of(definition)).all().get());

            admin.createPartitions(Map.of(topic, NewPartitions.increaseTo(3))).all().get();
            Runner.eventually("there are three partitions", () ->
                admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic).partitions().size() == 3);

            admin.incrementalAlterConfigs(Map.of(resource, List.of(
                new AlterConfigOp(new ConfigEntry("retention.ms", null), AlterConfigOp.OpType.DELETE),
                new AlterConfigOp(new ConfigEntry("cleanup.policy", "compact"), AlterConfigOp.OpType.APPEND)
            ))).all().get();
            Runner.eventually("the configuration is changed", () -> {
                var config = admin.describeConfigs(List.of(resource)).all().get().get(resource);
                return config.get("retention.ms").isDefault()
                    && config.get("cleanup.policy").value().equals("delete,compact");
            });

            admin.deleteTopics(List.of(topic)).all().get();
            Runner.eventually("the topic is deleted", () -> !admin.listTopics().names().get().contains(topic));
            Runner.assertThrows(UnknownTopicOrPartitionException.class,
                () -> admin.deleteTopics(List.of(topic)).all().get());
        }
    }

    private static long offset(Admin admin, TopicPartition partition, OffsetSpec spec) throws Exception {
        return admin.listOffsets(Map.of(partition, spec)).partitionResult(partition).get().offset();
    }

    private static void offsets() throws Exception {
        String topic = Clients.newTopic("offsets", 1);
        String group = Runner.unique("group");
        var partition = new TopicPartition(topic, 0);
        Clients.produce(topic, Clients.numbered("v", 10));
        try (Admin admin = Clients.admin()) {
            admin.deleteRecords(Map.of(partition, RecordsToDelete.beforeOffset(4))).all().get();
            Runner.assertEquals(4L, offset(admin, partition, OffsetSpec.earliest()), "first offset");
            Runner.assertEquals(10L, offset(admin, partition, OffsetSpec.latest()), "end offset");

            admin.alterConsumerGroupOffsets(group, Map.of(partition, new OffsetAndMetadata(7))).all().get();
            try (var consumer = Clients.consumer(Map.of("group.id", group))) {
                consumer.subscribe(List.of(topic));
                Runner.assertEquals(List.of("v7", "v8", "v9"), Clients.poll(consumer, 3), "values from offset 7");
                var described = admin.describeConsumerGroups(List.of(group)).all().get().get(group);
                Runner.assertEquals(1, described.members().size(), "members");
                Runner.assertThrows(GroupNotEmptyException.class,
                    () -> admin.deleteConsumerGroups(List.of(group)).all().get());
            }
            var committed = admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get();
            Runner.assertEquals(10L, committed.get(partition).offset(), "committed offset");
            admin.deleteConsumerGroups(List.of(group)).all().get();
            var groups = admin.listConsumerGroups().all().get();
            Runner.assertEquals(true, groups.stream().noneMatch(each -> each.groupId().equals(group)), "group deleted");
        }
    }
}
