import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import javassist.ClassPool;
import javassist.CtClass;
import org.junit.platform.commons.annotation.Testable;
import org.junit.platform.commons.support.AnnotationSupport;
import org.junit.platform.commons.support.HierarchyTraversalMode;

/** A test of Apache Kafka. It has one case for each set of parameters or cluster configuration. */
record TestMethod(KafkaModule module, Class<?> type, Method method) {
    private static final List<String> HARNESSES =
        List.of("QuorumTestHarness", "KafkaClusterTestKit", "EmbeddedConnectCluster", "EmbeddedConnectStandalone");

    String className() {
        return shortName(type.getName());
    }

    String name() {
        return className() + "#" + method.getName();
    }

    /** Returns the tests that use a cluster and match `MODULE`, `CLASS` or `CLASS#METHOD`. */
    static List<TestMethod> find(String selector) throws Exception {
        String[] parts = selector.split("#");
        Predicate<String> classes = glob(parts[0]);
        Predicate<String> methods = glob(parts.length > 1 ? parts[1] : "*");
        List<TestMethod> found = new ArrayList<>();
        for (KafkaModule module : KafkaModule.values()) {
            for (String name : module.testClasses()) {
                boolean matches = parts[0].equals(module.toString()) || classes.test(name) || classes.test(shortName(name));
                if (matches) found.addAll(withCluster(module, name));
            }
        }
        return found.stream().filter(test -> methods.test(test.method.getName())).toList();
    }

    /** In a pattern, `*` stands for any text. */
    static Predicate<String> glob(String pattern) {
        return Pattern.compile(Pattern.quote(pattern).replace("*", "\\E.*\\Q")).asMatchPredicate();
    }

    private static String shortName(String className) {
        return className.substring(className.lastIndexOf('.') + 1);
    }

    private static List<TestMethod> withCluster(KafkaModule module, String className) throws Exception {
        // Unit tests need further jars, so a class is loaded only if it refers to a harness.
        Set<String> used = new LinkedHashSet<>();
        for (CtClass type = ClassPool.getDefault().get(className); type != null; type = type.getSuperclass()) {
            for (String name : type.getRefClasses()) used.add(shortName(name));
        }
        boolean startsNodes = HARNESSES.stream().anyMatch(used::contains);
        if (!startsNodes && !used.contains("ClusterInstance")) return List.of();
        Class<?> type = Class.forName(className, false, TestMethod.class.getClassLoader());
        if (Modifier.isAbstract(type.getModifiers())) return List.of();
        return AnnotationSupport.findAnnotatedMethods(type, Testable.class, HierarchyTraversalMode.TOP_DOWN).stream()
            .filter(method -> startsNodes || Arrays.stream(method.getAnnotations())
                .anyMatch(annotation -> annotation.annotationType().getSimpleName().startsWith("Cluster")))
            .map(method -> new TestMethod(module, type, method)).toList();
    }
}
