package bank;

import dev.restate.sdk.ObjectContext;
import dev.restate.sdk.annotation.Handler;
import dev.restate.sdk.annotation.VirtualObject;
import dev.restate.sdk.common.StateKey;

@VirtualObject
public class Account {
  static final int OPENING_BALANCE = 100;
  private static final StateKey<Integer> BALANCE = StateKey.of("balance", Integer.class);

  @Handler
  public Integer balance(ObjectContext context) {
    return context.get(BALANCE).orElse(OPENING_BALANCE);
  }

  /** Returns false, and changes nothing, if the account would be overdrawn. */
  @Handler
  public Boolean add(ObjectContext context, Integer amount) {
    int balance = balance(context) + amount;
    if (balance < 0) {
      return false;
    }
    context.set(BALANCE, balance);
    return true;
  }
}
