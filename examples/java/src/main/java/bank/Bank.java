package bank;

import dev.restate.sdk.Context;
import dev.restate.sdk.annotation.Handler;
import dev.restate.sdk.annotation.Service;
import dev.restate.sdk.common.TerminalException;
import java.time.Duration;
import java.util.List;

@Service
public class Bank {
  public record Order(String from, String to, int amount, long validUntil) {}

  public record ClientRequest(int client) {}

  private static final List<String> ACCOUNTS = List.of("ann", "bob", "eve");
  private static final Duration VALIDITY = Duration.ofHours(1);
  private static final Duration CLEARING = Duration.ofDays(1);

  private final boolean bug;

  Bank(boolean bug) {
    this.bug = bug;
  }

  @Handler
  public Boolean transfer(Context context, Order order) {
    // With the bug, the replay after clearing finds that the order has expired.
    long now = bug ? System.currentTimeMillis() : now(context);
    if (now > order.validUntil()
        || !AccountClient.fromContext(context, order.from()).add(-order.amount()).await()) {
      return false;
    }
    context.sleep(CLEARING);
    return AccountClient.fromContext(context, order.to()).add(order.amount()).await();
  }

  /** The workload: each client makes a few transfers from its account. */
  @Handler
  public void client(Context context, ClientRequest request) {
    String from = ACCOUNTS.get(request.client() % ACCOUNTS.size());
    for (int i = 0; i < 2; i++) {
      String to = ACCOUNTS.get(context.random().nextInt(ACCOUNTS.size()));
      int amount = 1 + context.random().nextInt(70);
      Order order = new Order(from, to, amount, now(context) + VALIDITY.toMillis());
      BankClient.fromContext(context).transfer(order).await();
    }
  }

  /** The invariant: transfers neither create nor destroy money. */
  @Handler
  public void check(Context context) {
    int total = 0;
    for (String name : ACCOUNTS) {
      total += AccountClient.fromContext(context, name).balance().await();
    }
    int expected = Account.OPENING_BALANCE * ACCOUNTS.size();
    if (total != expected) {
      throw new TerminalException("the accounts hold " + total + ", not " + expected);
    }
  }

  private static long now(Context context) {
    return context.run("now", Long.class, System::currentTimeMillis);
  }
}
