package odradek.junit;

/** What a test begins with, if it shares the broker with others. */
public enum Between {
    /** A clear if there are services, and otherwise a reset. */
    DEFAULT,
    /** {@link Broker#clear}: the topics are emptied, and clients that keep running notice nothing. */
    CLEAR,
    /** {@link Broker#resetWithNodes}: topics and groups are deleted, and the seeds are written again. */
    RESET
}
