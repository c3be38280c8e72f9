// Handlers for the backup tests and benchmarks. It prints "ready ADDRESS" when it listens.
#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <chrono>
#include <cstdint>
#include <random>
#include <string>

#include "sdk/serve/serve.h"

namespace sdk = perdure::sdk;

namespace {

struct Transfer {
  std::string from, to;
  std::int64_t amount = 0;
  std::int64_t sleep_ms = 0;  // between the withdrawal and the deposit
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Transfer, from, to, amount, sleep_ms)

std::int64_t balance(sdk::SharedObjectContext& ctx) {
  return ctx.get<std::int64_t>("balance").value_or(0);
}

void add(sdk::ObjectContext& ctx, std::int64_t amount) {
  ctx.set("balance", balance(ctx) + amount);
}

// The result differs between two executions, and so shows whether one was repeated.
std::string transfer(sdk::Context& ctx, const Transfer& order) {
  const std::string receipt =
      ctx.run("receipt", [] { return std::to_string(std::random_device()()); });
  ctx.object("Account", order.from).call<void>("add", -order.amount).await();
  if (order.sleep_ms > 0) ctx.sleep(std::chrono::milliseconds(order.sleep_ms));
  ctx.object("Account", order.to).call<void>("add", order.amount).await();
  return receipt;
}

// Stores so many bytes that do not compress.
void fill(sdk::ObjectContext& ctx, std::size_t bytes) {
  std::mt19937_64 random(std::hash<std::string>()(std::string(ctx.key())));
  sdk::Bytes blob{std::string(bytes, '\0')};
  for (char& byte : blob.content) byte = static_cast<char>(random());
  ctx.set("blob", blob);
}

// Its step adds a line to the file, and returns once the test has released its lock on that file.
void gated_step(sdk::Context& ctx, const std::string& path) {
  const auto effect = [&path] {
    const int file = ::open(path.c_str(), O_WRONLY | O_APPEND | O_CLOEXEC);
    const bool is_done = ::write(file, "ran\n", 4) == 4 && ::flock(file, LOCK_SH) == 0;
    ::close(file);
    return is_done;
  };
  ctx.run("effect", effect, {.blocks = true});
}

// Stores its input once more, and keeps both for a while.
void keep(sdk::Context& ctx, const std::string& text) {
  ctx.run("copy", [&text] { return std::string(text.rbegin(), text.rend()); });
  ctx.sleep(std::chrono::seconds(2));
}

void pass_on(sdk::Context& ctx, const std::string& text) {
  ctx.service("Keeper").call<std::size_t>("measure", text).await();
}

std::size_t measure(sdk::Context& /*ctx*/, const std::string& text) { return text.size(); }

void remember(sdk::ObjectContext& ctx, const std::string& text) { ctx.set("text", text); }

std::string echo(sdk::Context&, const std::string& text) { return text; }

std::size_t size(sdk::SharedObjectContext& ctx) {
  return ctx.get<sdk::Bytes>("blob").value_or(sdk::Bytes()).content.size();
}

}  // namespace

int main() {
  return sdk::serve(
      {sdk::object("Account").exclusive("add", add).shared("balance", balance),
       sdk::service("Bank").handler("transfer", transfer),
       sdk::service("Gate").handler("step", gated_step), sdk::service("Echo").handler("echo", echo),
       sdk::service("Keeper")
           .handler("keep", keep)
           .handler("passOn", pass_on)
           .handler("measure", measure),
       sdk::object("Blob")
           .exclusive("fill", fill)
           .exclusive("remember", remember)
           .shared("size", size)},
      {.address = "127.0.0.1:0"});
}
