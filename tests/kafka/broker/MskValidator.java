import java.net.URI;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import javax.security.auth.callback.Callback;
import javax.security.auth.callback.UnsupportedCallbackException;
import javax.security.auth.login.AppConfigurationEntry;
import org.apache.kafka.common.security.auth.AuthenticateCallbackHandler;
import org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallback;
import org.apache.kafka.common.security.oauthbearer.internals.secured.BasicOAuthBearerToken;

/** Stands in for Amazon MSK: accepts a token that is a URL, presigned with the secret in the JAAS options. */
public class MskValidator implements AuthenticateCallbackHandler {
  private Map<String, ?> options;

  @Override
  public void configure(Map<String, ?> settings, String mechanism, List<AppConfigurationEntry> entries) {
    options = entries.get(0).getOptions();
  }

  @Override
  public void handle(Callback[] callbacks) throws UnsupportedCallbackException {
    for (Callback callback : callbacks) {
      if (!(callback instanceof OAuthBearerValidatorCallback check)) throw new UnsupportedCallbackException(callback);
      long now = System.currentTimeMillis();
      if (isSigned(URI.create(new String(Base64.getUrlDecoder().decode(check.tokenValue()), StandardCharsets.UTF_8)))) {
        check.token(new BasicOAuthBearerToken(check.tokenValue(), Set.of(), now + 900_000, "iam", now));
      } else {
        check.error("access_denied", null, null);
      }
    }
  }

  @Override
  public void close() {}

  private boolean isSigned(URI url) {
    Map<String, String> query = new TreeMap<>();
    for (String pair : url.getRawQuery().split("&")) query.put(pair.split("=")[0], pair.split("=")[1]);
    String signature = query.remove("X-Amz-Signature");
    query.remove("User-Agent");
    String time = query.get("X-Amz-Date");
    String scope = time.substring(0, 8) + "/" + options.get("region") + "/kafka-cluster/aws4_request";
    String sorted = query.entrySet().stream().map(Object::toString).collect(Collectors.joining("&"));
    try {
      String request = String.join("\n", "GET", "/", sorted, "host:" + url.getHost(), "", "host", sha256(""));
      byte[] key = ("AWS4" + options.get("secret")).getBytes(StandardCharsets.UTF_8);
      for (String part : scope.split("/")) key = hmac(key, part);
      byte[] expected = hmac(key, String.join("\n", "AWS4-HMAC-SHA256", time, scope, sha256(request)));
      return HexFormat.of().formatHex(expected).equals(signature)
          && URLDecoder.decode(query.get("Action"), StandardCharsets.UTF_8).equals("kafka-cluster:Connect");
    } catch (GeneralSecurityException error) {
      throw new IllegalStateException(error);
    }
  }

  private static String sha256(String text) throws GeneralSecurityException {
    return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(text.getBytes(StandardCharsets.UTF_8)));
  }

  private static byte[] hmac(byte[] key, String text) throws GeneralSecurityException {
    Mac mac = Mac.getInstance("HmacSHA256");
    mac.init(new SecretKeySpec(key, "HmacSHA256"));
    return mac.doFinal(text.getBytes(StandardCharsets.UTF_8));
  }
}
