package odradek.junit;

/** The broker has not started, has refused a control, or a wait has reached its limit. The message says why. */
public final class OdradekException extends RuntimeException {
    private static final long serialVersionUID = 1;

    OdradekException(String message) {
        super(message);
    }

    OdradekException(String message, Throwable cause) {
        super(message, cause);
    }
}
