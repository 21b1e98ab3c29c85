import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Compares results with the list of what does not pass. Prints TAP, and at the end the counts by class. */
final class Report {
    private static final String PASSED = "passed";
    private static final String UNEXPECTED = "unexpected";
    private static final int MESSAGE_LENGTH = 600;

    private final NotPassing listed;
    private final Map<String, List<String>> verdictsByClass = new TreeMap<>();
    private final List<String> names = new ArrayList<>();
    private int repeated;

    Report(NotPassing listed) {
        this.listed = listed;
    }

    boolean isUnexpected(Result result) {
        return verdictOf(result).equals(UNEXPECTED);
    }

    private String verdictOf(Result result) {
        return switch (result.status()) {
            case PASSED, NO_NODE -> listed.lists(result) ? UNEXPECTED : PASSED;
            case FAILED -> listed.reasonFor(result).orElse(UNEXPECTED);
            case DISABLED -> NotPassing.NOT_RUN;
        };
    }

    synchronized void add(TestMethod test, Result result, Path log) {
        String verdict = verdictOf(result);
        if (result.status() == Result.Status.NO_NODE && verdict.equals(PASSED)) return;
        verdictsByClass.computeIfAbsent(test.className(), name -> new ArrayList<>()).add(verdict);
        names.add(result.name());
        if (verdict.equals(UNEXPECTED)) {
            String message = result.status() == Result.Status.FAILED ? result.message() : "passes, but is in not-passing.txt";
            System.out.println(("not ok - %s%n# %." + MESSAGE_LENGTH + "s%n# %s").formatted(result.name(), message, log));
        } else if (!verdict.equals(PASSED)) {
            System.out.println("ok - " + result.name() + " # SKIP " + verdict);
        } else {
            if (result.attempt() > 1) repeated++;
            System.out.println("ok - " + result.name() + (result.attempt() > 1 ? ", at attempt " + result.attempt() : ""));
        }
    }

    /** Prints the counts, and returns whether all results were as expected. */
    synchronized boolean finish(boolean isWholeRun) {
        List<String> unused = isWholeRun ? listed.unusedBy(names) : List.of();
        for (String entry : unused) System.out.println("not ok - " + entry + " is in not-passing.txt, but is no case");
        List<String> all = verdictsByClass.values().stream().flatMap(List::stream).toList();
        printRow("class", column -> column);
        verdictsByClass.forEach((name, verdicts) -> printRow(name, column -> Collections.frequency(verdicts, column)));
        printRow("all " + verdictsByClass.size() + " classes", column -> Collections.frequency(all, column));
        int passed = Collections.frequency(all, PASSED);
        int failed = Collections.frequency(all, UNEXPECTED) + unused.size();
        System.out.printf("1..%d%n", all.size() + unused.size());
        System.out.printf("# %d passed, %d failed; %d passed only when repeated%n", passed, failed, repeated);
        return failed == 0;
    }

    private static void printRow(String title, Function<String, Object> cell) {
        String cells = Stream.of(List.of(PASSED), NotPassing.REASONS, List.of(UNEXPECTED)).flatMap(List::stream)
            .map(column -> "%12s".formatted(cell.apply(column))).collect(Collectors.joining());
        System.out.println("#" + cells + "  " + title);
    }
}
