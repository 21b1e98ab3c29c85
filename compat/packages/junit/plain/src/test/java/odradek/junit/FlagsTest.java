package odradek.junit;

import static java.nio.charset.StandardCharsets.*;
import static org.junit.jupiter.api.Assertions.*;

import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;

class FlagsTest {
    private static final String TEXT = "broker.rack=K\u00f6ln\n";
    /** In a text that is saved as Latin-1, these are the bytes of UTF-8. */
    private static final String IN_UTF_8 = new String(TEXT.getBytes(UTF_8), ISO_8859_1);

    @Test
    void eachEncodingOfAPropertiesFileGivesTheSameText() throws IOException {
        for (var charset : List.of(UTF_8, UTF_16, ISO_8859_1)) assertEquals(TEXT, Flags.decode(TEXT.getBytes(charset)));
        for (var charset : List.of(UTF_8, UTF_16LE)) assertEquals(TEXT, Flags.decode(("\uFEFF" + TEXT).getBytes(charset)));
    }

    @Test
    void aCommentInUtf8LeavesAFileInLatin1Readable() throws IOException {
        assertTrue(Flags.decode(("  # " + IN_UTF_8 + TEXT).getBytes(ISO_8859_1)).endsWith(TEXT));
    }

    @Test
    void aFileWhoseSettingsWouldBeMisreadIsRefused() {
        var mixed = assertThrows(IOException.class, () -> Flags.decode(("# " + TEXT + IN_UTF_8).getBytes(ISO_8859_1)));
        assertTrue(mixed.getMessage().startsWith("line 2 looks like UTF-8"));
        assertThrows(IOException.class, () -> Flags.decode(TEXT.getBytes(UTF_16LE)));
    }
}
