/**
 * The outcome of one case.
 *
 * @param name `CLASS#METHOD`, followed by `[NUMBER]` if the method is a template for cases
 * @param attempt 1, unless the case was repeated after an unexpected failure
 */
record Result(String name, Status status, String message, int attempt) {
    enum Status { PASSED, FAILED, DISABLED, NO_NODE }
}
