import java.util.*;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.common.security.token.delegation.*;

/**
 * Logs in with OAUTHBEARER and with delegation tokens: Tokens BOOTSTRAP TOKEN_URL [ID HMAC]. Prints what happened, and as
 * the last line a token that stays valid. The token in the arguments is from an earlier run.
 */
public class Tokens {
  static final String SECURITY = "org.apache.kafka.common.security.";
  static String bootstrap;

  public static void main(String[] args) throws Exception {
    bootstrap = args[0];
    try (Admin alice = admin("OAUTHBEARER", "oauthbearer.OAuthBearerLoginModule required;", Map.of(
        "sasl.login.callback.handler.class", SECURITY + "oauthbearer.OAuthBearerLoginCallbackHandler",
        "sasl.oauthbearer.token.endpoint.url", args[1],
        "sasl.oauthbearer.client.credentials.client.id", "alice",
        "sasl.oauthbearer.client.credentials.client.secret", "secret"))) {
      DelegationToken token = alice.createDelegationToken().delegationToken().get();
      TokenInformation info = token.tokenInfo();
      System.out.println(info.owner() + " " + info.tokenRequester() + " " + (info.expiryTimestamp() - info.issueTimestamp())
          + " " + (info.maxTimestamp() - info.issueTimestamp()));
      while (!alice.describeDelegationToken().delegationTokens().get().contains(token)) Thread.sleep(50);
      use(info.tokenId(), token.hmacAsBase64String());
      use(args.length > 2 ? args[2] : info.tokenId(), args.length > 2 ? args[3] : token.hmacAsBase64String());
      use(info.tokenId(), "wrong");
      show("renew", alice.renewDelegationToken(token.hmac()).expiryTimestamp());
      show("expire", alice.expireDelegationToken(token.hmac()).expiryTimestamp());
      while (alice.describeDelegationToken().delegationTokens().get().stream().anyMatch(one -> one.tokenInfo().tokenId().equals(info.tokenId())))
        Thread.sleep(50);
      show("renew", alice.renewDelegationToken(token.hmac()).expiryTimestamp());
      DelegationToken kept = alice.createDelegationToken().delegationToken().get();
      System.out.println(kept.tokenInfo().tokenId() + " " + kept.hmacAsBase64String());
    }
  }

  static void use(String id, String hmac) throws Exception {
    String module = "scram.ScramLoginModule required username=\"" + id + "\" password=\"" + hmac + "\" tokenauth=\"true\";";
    try (Admin worker = admin("SCRAM-SHA-256", module, Map.of())) {
      show("list topics", worker.listTopics().names());
      show("create token", worker.createDelegationToken().delegationToken());
    }
  }

  static void show(String what, java.util.concurrent.Future<?> result) throws InterruptedException {
    try {
      result.get();
      System.out.println(what + ": ok");
    } catch (ExecutionException error) {
      System.out.println(what + ": " + error.getCause().getClass().getSimpleName());
    }
  }

  static Admin admin(String mechanism, String module, Map<String, String> more) {
    Map<String, Object> config = new HashMap<>(more);
    config.putAll(Map.of("bootstrap.servers", bootstrap, "security.protocol", "SASL_PLAINTEXT",
        "sasl.mechanism", mechanism, "sasl.jaas.config", SECURITY + module));
    return Admin.create(config);
  }
}
