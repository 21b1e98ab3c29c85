import java.io.BufferedReader;
import java.io.File;
import java.io.FileOutputStream;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.security.KeyStore;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.security.ssl.DefaultSslEngineFactory;

/**
 * Runs the commands on standard input in one JVM. Each line is a command, with tabs between its words.
 *
 * <pre>
 * keytool ARGUMENTS...              runs keytool
 * legacy                            makes later PKCS12 stores with the algorithms of Java 8
 * rekey FILE PASSWORD KEY_PASSWORD  gives the key "node" a password of its own, which keytool cannot do in PKCS12
 * load NAME KEY=VALUE...            prints "refused NAME" if Apache Kafka cannot load the stores of these settings
 * </pre>
 */
public class Stores {
    public static void main(String[] unused) throws Exception {
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = input.readLine()) != null; ) {
            String[] words = line.split("\t");
            String[] arguments = Arrays.copyOfRange(words, 1, words.length);
            switch (words[0]) {
                case "keytool" -> keytool(arguments);
                case "legacy" -> System.setProperty("keystore.pkcs12.legacy", "");
                case "rekey" -> rekey(new File(arguments[0]), arguments[1].toCharArray(), arguments[2].toCharArray());
                case "load" -> load(arguments);
                default -> throw new IllegalArgumentException(line);
            }
        }
    }

    private static void keytool(String[] arguments) throws Exception {
        Class.forName("sun.security.tools.keytool.Main").getMethod("main", String[].class).invoke(null, (Object) arguments);
    }

    private static void rekey(File file, char[] password, char[] keyPassword) throws Exception {
        KeyStore store = KeyStore.getInstance(file, password);
        store.setKeyEntry("node", store.getKey("node", password), keyPassword, store.getCertificateChain("node"));
        try (var output = new FileOutputStream(file)) {
            store.store(output, password);
        }
    }

    private static void load(String[] arguments) throws Exception {
        Map<String, String> settings = new HashMap<>();
        for (String setting : Arrays.copyOfRange(arguments, 1, arguments.length))
            settings.put(setting.split("=", 2)[0], setting.split("=", 2)[1]);
        try (var factory = new DefaultSslEngineFactory()) {
            factory.configure(new ConfigDef().withClientSslSupport().parse(settings));
        } catch (RuntimeException refusal) {
            System.out.println("refused " + arguments[0]);
        }
    }
}
