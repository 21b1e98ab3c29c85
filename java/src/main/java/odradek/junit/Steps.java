package odradek.junit;

import java.time.Duration;
import java.util.List;

/**
 * The options for the steps around a test.
 *
 * @param isStrict null lets the broker choose
 * @param quiet null lets the broker choose
 */
record Steps(List<String> services, Between between, Boolean isStrict, Duration quiet, IdleServices idle) {}
