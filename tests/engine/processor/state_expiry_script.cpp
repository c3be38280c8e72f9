// Text tests of state expiry. Each line is a record, after which the rows of expiry are printed.
//
//     ttl SERVICE SECONDS|off [enabled=N]      track SERVICE KEY... [more=1]
//     expire SERVICE SECONDS KEY... [as_of=SECONDS] [enabled=N]
//     invoke A TARGET    write A    end A      patch TARGET [version=V]
//     brief A TARGET     invokes, writes and ends in one record
//
// Every line takes at=SECONDS, scope=S, and by=client if the record is not the leader's.
#include <string>

#include "engine/tables/flow.h"
#include "engine/tables/state_ttl.h"
#include "engine/wire/scope.h"
#include "tests/engine/processor/names.h"
#include "tests/engine/processor/partition_rows.h"
#include "tests/support/script.h"

namespace tests {
namespace {

std::string field_or(const Command& line, const std::string& name, const std::string& otherwise) {
  return line.fields.contains(name) ? line.fields.at(name) : otherwise;
}

std::string text_of(const tables::ObjectName& object) {
  const std::string scope = object.scope.empty() ? "" : std::string(object.scope) + ":";
  return scope + std::string(object.service) + "/" + std::string(object.key);
}

std::string text_of(const std::string& key, const std::string& value) {
  const tables::Kind kind = tables::kind_of(key);
  if (kind == tables::Kind::lock) return "lock " + text_of(tables::object_in(key)) + "\n";
  if (kind == tables::Kind::state) {
    const tables::ObjectName object = tables::object_in(key);
    return "state " + text_of(object) + " " + std::string(tables::state_key_in(key, object)) + "\n";
  }
  if (kind == tables::idle_kind) {
    return "idle " + text_of(tables::object_in(tables::object_in_idle(key))) + " since " +
           second_of(wire::decode<tables::IdleRow>(value)->last_used) + "\n";
  }
  if (kind != tables::state_ttl_kind) return "";
  if (key >= tables::state_ttl_range().to) {
    const tables::QueuedObject queued = tables::due_in(key);
    return "queued " + text_of(tables::object_in(queued.object)) + " at " +
           second_of(queued.queued_at) + "\n";
  }
  const auto row = wire::decode<tables::StateTtlRow>(value).value();
  return "ttl " + std::string(tables::service_in_state_ttl(key)) + " " +
         std::to_string(row.ttl.duration.count() / 1000) + "s since " + second_of(row.enabled_at) +
         (row.search_at.empty() ? "" : ", searching") + ", " + std::to_string(row.expired) +
         " expired\n";
}

wire::StateTtl ttl_in(const Command& line) {
  return {.duration = std::chrono::seconds(std::stoi(line.words.at(1))),
          .enabled_in = std::stoull(field_or(line, "enabled", "1"))};
}

std::vector<std::string> objects_in(const Command& line, std::size_t first) {
  const std::string scope = field_or(line, "scope", "");
  std::vector<std::string> objects;
  for (std::size_t i = first; i < line.words.size(); ++i) {
    objects.push_back(
        tables::lock_key({.partition_key = wire::partition_key_of(scope, line.words[i]),
                          .service = line.words[0],
                          .key = line.words[i],
                          .scope = scope})
            .str());
  }
  return objects;
}

class ExpiryScript {
 public:
  ExpiryScript() {
    const wire::AnnounceLeader announce{.epoch = Epoch(1), .features = wire::release_6};
    apply({.commands = {{.body = announce}}});
  }

  std::string answer(const Command& line) {
    if (line.fields.contains("at")) now_ = at_second(std::stod(line.fields.at("at")));
    wire::Record record{.at = now_};
    if (!line.fields.contains("by")) {
      record.producer = wire::SelfProducer{.epoch = Epoch(1),
                                           .seq = lsn_.raw(),
                                           .applied = line.verb == "brief" ? lsn_.next() : lsn_};
    }
    add_invocation_commands(line, record.commands);
    if (record.commands.empty()) record.commands.push_back(other_command(line));
    apply(record);
    std::string text;
    for (const auto& [key, value] : rows_.all()) text += text_of(key, value);
    return text;
  }

 private:
  void apply(const wire::Record& record) {
    lsn_ = lsn_.next();
    const bool applied = rows_.apply(lsn_, record).has_value();
    CHECK(applied);
  }

  void add_invocation_commands(const Command& line, std::vector<wire::Command>& commands) {
    const std::string& name = line.words.at(0);
    const bool is_brief = line.verb == "brief";
    if (is_brief || line.verb == "invoke") {
      const wire::Target target = target_from(line.words.at(1));
      commands.push_back({.body = wire::Invoke{.id = names_.id(name, &target), .target = target}});
    }
    if (is_brief || line.verb == "write") {
      for (const char* key : {"a", "b"}) {
        const std::string payload = wire::encode(wire::SetStateCommand{.key = key});
        commands.push_back({.body = wire::Entry{.id = names_.id(name),
                                                .type = wire::MessageType::set_state_command,
                                                .payload = payload}});
      }
    }
    if (is_brief || line.verb == "end") commands.push_back({.body = wire::End{names_.id(name)}});
  }

  wire::Command other_command(const Command& line) const {
    const std::string& service = line.words.at(0);
    if (line.verb == "ttl") {
      if (line.words.at(1) == "off") return {.body = wire::SetStateTtl{.service = service}};
      return {.body = wire::SetStateTtl{.service = service, .ttl = ttl_in(line)}};
    }
    if (line.verb == "track") {
      return {.body = wire::TrackObjects{.service = service,
                                         .objects = objects_in(line, 1),
                                         .resume_at = field_or(line, "more", "")}};
    }
    if (line.verb == "expire") {
      const bool is_old = line.fields.contains("as_of");
      return {.body = wire::ExpireState{
                  .service = service,
                  .ttl = ttl_in(line),
                  .as_of = is_old ? at_second(std::stod(line.fields.at("as_of"))) : now_,
                  .objects = objects_in(line, 2)}};
    }
    CHECK(line.verb == "patch");
    wire::PatchState patch{.target = target_from(line.words.at(0)),
                           .state = {{.key = "patched"}},
                           .expected_version = field_or(line, "version", "")};
    patch.target.scope = field_or(line, "scope", "");
    return {.body = patch};
  }

  PartitionRows rows_{{.partition = PartitionId(0), .partitions = 1}};
  Names names_;
  WallTime now_ = began_at;
  Lsn lsn_;
};

}  // namespace
}  // namespace tests

int main(int argc, char** argv) {
  const bool rewrite = argc > 2 && std::string_view(argv[2]) == "--rewrite";
  tests::ExpiryScript script;
  return tests::run_script(argv[1], rewrite, [&](const auto& line) { return script.answer(line); });
}
