// Simulates the bank under crashes and other faults, and checks that the total balance is kept.
//
//     bank_simulation run --seeds 100
//     bank_simulation run --scenario careless --seeds 20     finds a deliberate bug
#include <string>

#include "bank.h"
#include "sim/program.h"
#include "sim/simulation_test.h"

namespace sim = perdure::sim;
namespace sdk = perdure::sdk;

namespace {

constexpr int accounts = 4;
std::string name_of(std::uint64_t account) { return "a" + std::to_string(account); }

class Transfers : public sim::SimulationTest {
 public:
  explicit Transfers(std::string handler = "transfer") : handler_(std::move(handler)) {}

  std::vector<sdk::Service> services() override { return bank::services(); }

  void client(sim::Client& client, std::uint32_t) override {
    for (int i = 0; i < 15; ++i) {
      const bank::Transfer wanted{.from = name_of(client.below(accounts)),
                                  .to = name_of(client.below(accounts)),
                                  .amount = static_cast<int>(1 + client.below(60))};
      const auto answer = client.call("Bank/" + handler_, nlohmann::json(wanted).dump());
      if (!answer.ok()) client.report("transfers-are-answered", wanted.from, answer.body);
      client.sleep(std::chrono::milliseconds(client.below(800)));
    }
  }

  void check(sim::Client& client) override {
    int total = 0;
    for (int account = 0; account < accounts; ++account) {
      const std::string name = name_of(static_cast<std::uint64_t>(account));
      const int balance = std::stoi(client.read("Account/" + name + "/balance").body);
      if (balance < 0) client.report("no-debts", name, std::to_string(balance));
      total += balance;
    }
    constexpr int wanted = accounts * bank::first_balance;
    if (total != wanted) {
      client.report(
          "money-is-kept", "all accounts",
          "the total balance is " + std::to_string(total) + ", expected " + std::to_string(wanted));
    }
  }

 private:
  const std::string handler_;
};

// Uses a handler with a deliberate bug, to show that the check can fail.
class Careless final : public Transfers {
 public:
  Careless() : Transfers("careless") {}
};

}  // namespace

int main(int argc, char** argv) {
  return sim::program(
      argc, argv,
      {sim::simulation_test<Transfers>("transfers", "Transfers keep the total balance."),
       sim::simulation_test<Careless>(
           "careless", "Deliberate bug: a transfer overwrites balances that it read earlier.",
           "money-is-kept")});
}
