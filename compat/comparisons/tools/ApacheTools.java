import java.io.*;
import java.lang.reflect.InvocationTargetException;
import java.nio.charset.StandardCharsets;
import java.util.*;
import java.util.concurrent.CompletableFuture;
import org.apache.kafka.common.utils.internals.Exit;

/**
 * Runs Apache Kafka's tools one after the other in one JVM, since a JVM for each command line would take minutes.
 * A request is a line of base64 fields: main class, standard input, arguments. The answer is a line with the exit code,
 * and standard output and standard error in base64.
 */
public class ApacheTools {
  private static volatile CompletableFuture<Integer> exitCode;

  public static void main(String[] unused) throws Exception {
    BufferedReader requests = new BufferedReader(new InputStreamReader(System.in));
    PrintStream answers = System.out;
    Exit.setExitProcedure((code, message) -> exit(code));
    Exit.setHaltProcedure((code, message) -> exit(code));
    List<Runnable> hooks = new ArrayList<>();
    Exit.setShutdownHookAdder((name, hook) -> hooks.add(hook));
    for (String line; (line = requests.readLine()) != null; ) {
      String[] fields = Arrays.stream(line.split(" ", -1)).map(ApacheTools::decode).toArray(String[]::new);
      ByteArrayOutputStream out = new ByteArrayOutputStream();
      ByteArrayOutputStream err = new ByteArrayOutputStream();
      System.setIn(new ByteArrayInputStream(fields[1].getBytes(StandardCharsets.UTF_8)));
      System.setOut(new PrintStream(out, true, StandardCharsets.UTF_8));
      System.setErr(new PrintStream(err, true, StandardCharsets.UTF_8));
      exitCode = new CompletableFuture<>();
      Thread tool = new Thread(() -> run(fields[0], Arrays.copyOfRange(fields, 2, fields.length)));
      tool.setDaemon(true);
      tool.start();
      int code = exitCode.get();
      hooks.forEach(Runnable::run);
      hooks.clear();
      answers.println(code + " " + encode(out) + " " + encode(err));
    }
    Runtime.getRuntime().halt(0);
  }

  private static void run(String mainClass, String[] args) {
    try {
      Class.forName(mainClass).getMethod("main", String[].class).invoke(null, (Object) args);
      exitCode.complete(0);
    } catch (ReflectiveOperationException error) {
      System.err.print("Exception in thread \"main\" ");
      (error instanceof InvocationTargetException ? error.getCause() : error).printStackTrace();
      exitCode.complete(1);
    }
  }

  /** Never returns, like System.exit. An exception would be caught and printed by the tool. */
  private static void exit(int code) {
    exitCode.complete(code);
    new CompletableFuture<Void>().join();
  }

  private static String decode(String field) {
    return new String(Base64.getDecoder().decode(field), StandardCharsets.UTF_8);
  }

  private static String encode(ByteArrayOutputStream stream) {
    return Base64.getEncoder().encodeToString(stream.toByteArray());
  }
}
