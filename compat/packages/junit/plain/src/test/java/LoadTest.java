import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import odradek.junit.*;
import org.junit.jupiter.api.Test;

@Odradek(load = "dump", schemaRegistry = true, topicsFile = "{\"users\": {\"config\": {\"retention.ms\": -1}}}")
class LoadTest {
    @Test
    void theRecordsOfADumpKeepTheirOffsets(Broker broker) {
        assertEquals(List.of(7L, 9L), broker.messages("orders").stream().map(Message::offset).toList());
    }

    @Test
    void aFileOfTopicsCreatesFurtherTopics(Broker broker) {
        assertEquals(List.of(), broker.messages("users"));
    }
}
