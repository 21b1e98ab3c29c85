import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Compares results with the list of what does not pass. Prints TAP, and at the end the counts by class and by module. */
final class Report {
    private static final String PASSED = "passed";
    /** The case has failed, and then passed. */
    private static final String REPEATED = "repeated";
    private static final String UNEXPECTED = "unexpected";
    private static final int MESSAGE_LENGTH = 600;

    private final NotPassing listed;
    private final Map<String, List<String>> verdictsByClass = new TreeMap<>();
    private final Map<KafkaModule, List<String>> verdictsByModule = new TreeMap<>();
    private final List<String> names = new ArrayList<>();

    Report(NotPassing listed) {
        this.listed = listed;
    }

    boolean isUnexpected(Result result) {
        return verdictOf(result).equals(UNEXPECTED);
    }

    private String verdictOf(Result result) {
        return switch (result.status()) {
            case PASSED, NO_NODE -> listed.lists(result) ? UNEXPECTED : result.attempt() > 1 ? REPEATED : PASSED;
            case FAILED -> listed.reasonFor(result).orElse(UNEXPECTED);
            case DISABLED -> NotPassing.NOT_RUN;
        };
    }

    synchronized void add(TestMethod test, Result result, Path log) {
        String verdict = verdictOf(result);
        if (result.status() == Result.Status.NO_NODE && !verdict.equals(UNEXPECTED)) return;
        verdictsByClass.computeIfAbsent(test.module() + " " + test.className(), name -> new ArrayList<>()).add(verdict);
        verdictsByModule.computeIfAbsent(test.module(), module -> new ArrayList<>()).add(verdict);
        names.add(result.name());
        if (verdict.equals(UNEXPECTED)) {
            String message = result.status() == Result.Status.FAILED ? result.message() : "passes, but is in not-passing.txt";
            System.out.println(("not ok - %s%n# %." + MESSAGE_LENGTH + "s%n# %s").formatted(result.name(), message, log));
        } else if (verdict.equals(REPEATED)) {
            System.out.println("ok - " + result.name() + ", at attempt " + result.attempt());
        } else {
            System.out.println("ok - " + result.name() + (verdict.equals(PASSED) ? "" : " # SKIP " + verdict));
        }
    }

    /** Prints the counts, and returns whether all results were as expected. */
    synchronized boolean finish(boolean isWholeRun) {
        List<String> unused = isWholeRun ? listed.unusedBy(names) : List.of();
        for (String entry : unused) System.out.println("not ok - " + entry + " is in not-passing.txt, but is no case");
        List<String> all = verdictsByClass.values().stream().flatMap(List::stream).toList();
        printTable("class", verdictsByClass);
        printTable("module", verdictsByModule);
        printRow("all " + verdictsByClass.size() + " classes", column -> Collections.frequency(all, column));
        int repeated = Collections.frequency(all, REPEATED);
        int passed = Collections.frequency(all, PASSED) + repeated;
        int failed = Collections.frequency(all, UNEXPECTED) + unused.size();
        System.out.printf("1..%d%n", all.size() + unused.size());
        System.out.printf("# %d passed, %d failed; %d passed only when repeated%n", passed, failed, repeated);
        return failed == 0;
    }

    private static void printTable(String title, Map<?, List<String>> rows) {
        printRow(title, column -> column);
        rows.forEach((name, verdicts) -> printRow(name.toString(), column -> Collections.frequency(verdicts, column)));
    }

    private static void printRow(String title, Function<String, Object> cell) {
        String cells = Stream.of(List.of(PASSED, REPEATED), NotPassing.REASONS, List.of(UNEXPECTED)).flatMap(List::stream)
            .map(column -> "%12s".formatted(cell.apply(column))).collect(Collectors.joining());
        System.out.println("#" + cells + "  " + title);
    }
}
