// A bank and its simulation test. After `mvn compile dependency:copy-dependencies`:
//
//   BANK="java -cp 'target/classes:target/dependency/*' bank.Main"
//   perdure-sim test --run "$BANK" --client Bank/client --check Bank/check
//   perdure-sim test --run "$BANK --bug" --client Bank/client --check Bank/check
//
// With --bug, a transfer reads the clock outside of a run.
package bank;

import dev.restate.sdk.endpoint.Endpoint;
import dev.restate.sdk.http.vertx.RestateHttpServer;
import java.util.List;

public final class Main {
  private Main() {}

  public static void main(String[] arguments) {
    Bank bank = new Bank(List.of(arguments).contains("--bug"));
    int port = Integer.parseInt(System.getenv().getOrDefault("PORT", "9080"));
    Endpoint endpoint = Endpoint.bind(new Account()).bind(bank).build();
    RestateHttpServer.fromEndpoint(endpoint).listen(port, "127.0.0.1");
  }
}
