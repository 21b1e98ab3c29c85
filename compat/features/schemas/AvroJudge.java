import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.io.EncoderFactory;
import org.apache.avro.util.RandomData;

/**
 * Reads lines of a reader's and a writer's schema. Prints for each whether the reader can read the writer, the writer's
 * schema as Avro prints it, and in every tenth line a random value of the writer.
 */
public class AvroJudge {
  public static void main(String[] args) throws Exception {
    var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    var output = new StringBuilder();
    int number = 0;
    for (String line; (line = input.readLine()) != null; number++) {
      String[] texts = line.split("\t");
      Schema reader = new Schema.Parser().setValidateDefaults(false).parse(texts[0]);
      Schema writer = new Schema.Parser().setValidateDefaults(false).parse(texts[1]);
      output.append(SchemaCompatibility.checkReaderWriterCompatibility(reader, writer).getType());
      output.append('\t').append(writer).append('\t').append(number % 10 == 0 ? valueOf(writer, number) : "-").append('\n');
    }
    System.out.print(output);
  }

  private static String valueOf(Schema schema, long seed) throws Exception {
    var bytes = new ByteArrayOutputStream();
    var encoder = EncoderFactory.get().directBinaryEncoder(bytes, null);
    try {
      new GenericDatumWriter<Object>(schema).write(new RandomData(schema, 1, seed).iterator().next(), encoder);
    } catch (StackOverflowError endless) {
      return "-";
    }
    return HexFormat.of().formatHex(bytes.toByteArray());
  }
}
