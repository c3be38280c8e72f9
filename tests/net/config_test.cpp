// Checks the spellings of settings in flags, variables and files, and `perdure config`.
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "net/config/commands.h"
#include "net/config/env_file.h"
#include "net/config/sources.h"
#include "net/config/text_file.h"
#include "net/objects/aws_config.h"
#include "net/options.h"
#include "net/verbs/pause_file.h"
#include "tests/net/temporary_folder.h"

namespace perdure::net::config_test {
namespace {

using Words = std::vector<std::string>;

Result<Serve> serve(Words arguments, const Words& environment = {}) {
  arguments.insert(arguments.begin(), "serve");
  TRY(command, parse_command(arguments, environment, "1"));
  return std::get<Serve>(std::move(command));
}

// Returns the effective value of a setting, or the error.
std::string value_of(const std::string& name, const Words& arguments,
                     const Words& environment = {}) {
  const Result<Serve> parsed = serve(arguments, environment);
  return parsed ? find_option(name)->get(parsed->settings) : parsed.error().detail;
}

struct Config : testing::Test {
  std::string file(std::string_view text, const std::string& name = "p.toml") const {
    std::string path = folder.path() + "/" + name;
    std::ofstream(path) << text;
    return path;
  }
  TemporaryFolder folder;
};

TEST_F(Config, EverySourceAcceptsTheSameSpellings) {
  struct Spelling {
    std::string name, text, value;
  };
  for (const auto& [name, text, value] :
       std::vector<Spelling>{{"ingress", "8081", "127.0.0.1:8081"},
                             {"ingress", "*:80", ":80"},
                             {"admin", "0.0.0.0", "0.0.0.0:9070"},
                             {"admin", "::", "[::]:9070"},
                             {"node", "HTTP://db-1:7/", "db-1:7"},
                             {"advertised-node", "db-1", "db-1:5122"},
                             {"join", "http://a:1/, b [::1]", "a:1,b:5122,[::1]:5122"},
                             {"journal-retention", "1h30m", "90m"},
                             {"journal-retention", "1 day", "1d"},
                             {"journal-retention", "PT1H", "1h"},
                             {"segment-bytes", "16 MiB", "16MiB"},
                             {"segment-bytes", "16Mi", "16MiB"},
                             {"snapshot-bandwidth", "10 MiB/s", "10MiB"},
                             {"snapshot-bandwidth", "Unlimited", "0B"},
                             {"advertised-ingress", "80", "127.0.0.1:80"},
                             {"advertised-ingress", "example.com", "example.com"},
                             {"log-level", "INFO", "info"},
                             {"log-level", "Warning", "warn"},
                             {"log-format", "text", "pretty"},
                             {"lazy-state", "Yes", "true"},
                             {"roles", "log, worker", "log,worker"},
                             {"roles", "HTTP_INGRESS log-server", "log,ingress"},
                             {"roles", "all", "metadata,log,worker,ingress,admin"},
                             {"replication", "Zones=2, nodes=3", "{zone: 2, node: 3}"},
                             {"retry-max-attempts", "Unlimited", "unlimited"},
                             {"concurrent-requests-max", "10,000", "10000"},
                             {"node-name", " a ", "a"}}) {
    EXPECT_EQ(value_of(name, {"--" + name, text}), value);
    EXPECT_EQ(value_of(name, {}, {variable_of(name) + "=" + text}), value);
    EXPECT_EQ(value_of(name, {"--config", file((name + " = '").append(text).append("'"))}), value);
  }
}

TEST_F(Config, FlagsMayBeBareNegatedRepeatedOrUnquoted) {
  EXPECT_EQ(value_of("lazy-state", {"--lazy-state"}), "true");
  EXPECT_EQ(value_of("lazy-state", {"--lazy-state", "--shards", "1"}), "true");
  EXPECT_EQ(value_of("start-paused", {"--start-paused", "--cluster-name", "c"}), "true");
  EXPECT_EQ(value_of("lazy-state", {"--lazy-state", "false"}), "false");
  EXPECT_EQ(value_of("auto-provision", {"--no-auto-provision"}), "false");
  EXPECT_EQ(value_of("roles", {"--roles", "log", "--roles=admin"}), "log,admin");
  EXPECT_EQ(value_of("roles", {"--roles", "log,", "admin"}), "log,admin");
  EXPECT_EQ(value_of("drain", {"--drain", "1", "min"}), "1m");
  EXPECT_EQ(value_of("data-dir", {"--data_dir=A_b"}), "A_b");
}

TEST_F(Config, AnEmptyVariableIsUnset) {
  EXPECT_EQ(value_of("partitions", {}, {"PERDURE_PARTITIONS=", "PERDURE_CONFIG="}), "24");
  EXPECT_EQ(value_of("data-dir", {"--data-dir", ""}), "--data-dir: the value must not be empty");
}

TEST_F(Config, FilesMayUseTablesOtherKeyStylesAndOtherEncodings) {
  const auto read = [this](const std::string& name, std::string_view text) {
    return value_of(name, {"--config", file(text)});
  };
  EXPECT_EQ(read("data-dir", "data_dir = 'd'"), "d");
  EXPECT_EQ(read("data-dir", "[server]\ndataDir = 'd'"), "d");
  EXPECT_EQ(read("retry-max-attempts", "[retry]\nmax-attempts = 3.0"), "3");
  EXPECT_EQ(read("replication", "replication = { node = 3, zone = 2 }"), "{zone: 2, node: 3}");
  EXPECT_EQ(read("ingress", "\xEF\xBB\xBFingress = 80\r\n"), "127.0.0.1:80");
  std::string utf16 = "\xFF\xFE";
  for (const char c : std::string_view("shards = 3\r\n")) utf16.append({c, '\0'});
  EXPECT_EQ(read("shards", utf16), "3");
  std::string big_endian = "\xFE\xFF";
  for (const char16_t c : std::u16string_view(u"data-dir = 'é😀'")) {
    big_endian.append({static_cast<char>(c >> 8), static_cast<char>(c)});
  }
  EXPECT_EQ(read("data-dir", big_endian), "é😀");
  EXPECT_TRUE(read("data-dir", big_endian + "x").contains("not valid UTF-16"));
  EXPECT_TRUE(read("data-dir", big_endian + "\xD8\x3D").contains("not valid UTF-16"));
  EXPECT_TRUE(read("drain", "drain = 10s").contains("in quotes"));
  EXPECT_TRUE(read("drain", "drain: 10s").contains("key = value"));
  EXPECT_TRUE(read("data-dir", "data_dir = 'a'\ndata-dir = 'b'").contains("set twice"));
}

TEST_F(Config, AddressesThatCannotWorkAreRefused) {
  EXPECT_TRUE(value_of("ingress", {"--ingress", "::1:8080"}).contains("ambiguous"));
  EXPECT_TRUE(value_of("ingress", {"--ingress", "70000"}).contains("up to 65535"));
  EXPECT_TRUE(value_of("ingress", {"--ingress", "https://h:1"}).contains("TLS"));
  EXPECT_TRUE(value_of("ingress", {"--ingress", "h:1/api"}).contains("not an address"));
  EXPECT_TRUE(value_of("node", {"--advertised-node", "a b"}).starts_with("--advertised-node: "));
}

TEST_F(Config, EverySettingReadsBackWhatItShows) {
  const Settings defaults;
  for (const Option& option : all_options()) {
    ASSERT_TRUE(option.get) << option.name;
    const std::string shown = option.get(defaults);
    if (shown.empty()) continue;
    EXPECT_EQ(value_of(option.name, {"--" + option.name, shown}), shown);
  }
}

TEST_F(Config, ShowGivesEachValueWithItsSource) {
  const std::string path = file("partitions = 7\nshards = 1");
  const std::string json = config_show(
      serve({"--config", path, "--shards", "3"}, {"PERDURE_DRAIN=1 min"}).value(), true);
  for (const std::string& expected :
       Words{R"("partitions":{"value":"7","source":")" + path + ": partitions\"}",
             R"("shards":{"value":"3","source":"--shards"})",
             R"("drain":{"value":"1m","source":"PERDURE_DRAIN"})",
             R"("node-name":{"value":"n1","source":"default"})"}) {
    EXPECT_TRUE(json.contains(expected)) << expected << " in " << json;
  }
}

TEST_F(Config, ShowPrintsNoSecret) {
  const std::string text =
      config_show(serve({"--secret-file", file("hunter2-hunter2-hunter2"), "--advertised-ingress",
                         "https://me:hunter2@h/?a=1&Access_Token=hunter2&b=2"})
                      .value(),
                  false);
  EXPECT_FALSE(text.contains("hunter2")) << text;
  const Serve proxied = serve({"--http-proxy", "me:hunter2@proxy:3128"}).value();
  EXPECT_TRUE(config_show(proxied, true).contains(R"("value":"***@proxy:3128")"));
  EXPECT_TRUE(text.contains("https://***@h/?a=1&Access_Token=***&b=2")) << text;
}

TEST_F(Config, CheckReportsWhatTheServerWouldRefuseOrIgnore) {
  const auto check = [](const Words& arguments, const Words& environment = {}) {
    const Result<std::string> text = config_check(serve(arguments, environment).value());
    return text ? *text : "error: " + text.error().detail;
  };
  EXPECT_EQ(check({}, {"RESTATE_ADMIN_URL=u", "RESTATE_AUTH_TOKEN=t"}), "the settings are valid\n");
  EXPECT_TRUE(check({"--segment-bytes", "1MiB"}).starts_with("error: --request-bytes-max and"));
  EXPECT_TRUE(check({"--admin", "8080"}).starts_with("error: --ingress and --admin both"));
  EXPECT_TRUE(check({"--restore-to", "latest"}).starts_with("error: --restore-to needs"));
  EXPECT_TRUE(check({"--data-dir", file("")}).ends_with("is not a directory"));
  EXPECT_TRUE(check({"--data-dir=~/d"}).contains("is not expanded"));
  EXPECT_TRUE(check({"--secret-file", file("short")}).starts_with("error: the secret in"));
  EXPECT_TRUE(check({"--roles", "log", "--admin", "1"}).starts_with("warning: --admin has no eff"));
  EXPECT_TRUE(check({}, {"RESTATE_INGRESS__BIND_ADDRESS=0.0.0.0:1"})
                  .starts_with("warning: RESTATE_INGRESS__BIND_ADDRESS is ignored; the "
                               "corresponding setting is PERDURE_INGRESS\n"));
}

TEST_F(Config, CheckTakesAFileAndNamesAMisusedFlag) {
  const auto parse = [](const Words& arguments) { return parse_command(arguments, {}, "1"); };
  EXPECT_EQ(std::get<Act>(parse({"config", "check", file("shards = 0")}).value()).run(), 64);
  EXPECT_TRUE(parse({"config", "check", "--drain"}).error().detail.starts_with("--drain needs"));
  EXPECT_TRUE(parse({"config", "show", "--drain=1s", "--drain=2s"})
                  .error()
                  .detail.starts_with("--drain is given more than once"));
}

TEST_F(Config, RestatesFileIsRecognisedAndTranslated) {
  const std::string path = file(R"(
roles = ["http-ingress", "log-server"]
location = "eu.a1"
log-filter = "warn,restate=debug"
advertised-address = "http://r1:5122/"
default-num-partitions = 4
[ingress]
bind-port = 81
request-size-limit = "1.0 GiB"
[worker.invoker]
abort-timeout = "10m"
[worker.snapshots]
destination = "s3://backups/orders"
aws-secret-access-key = "hunter2"
)");
  EXPECT_TRUE(value_of("roles", {"--config", path}).contains("num-partitions is our partitions"));

  const std::string ours =
      config_translate(path, Words{"RESTATE_WORKER__INVOKER__ABORT_TIMEOUT=1h"}).value();
  EXPECT_TRUE(ours.contains("no setting for:\n#   worker.snapshots.aws-secret-access-key\n"));
  EXPECT_TRUE(
      ours.contains("# ingress.request-size-limit is our request-bytes-max, but '1.0 GiB'"));
  EXPECT_FALSE(ours.contains("hunter2"));
  const Words arguments = {"--config", file(ours)};
  for (const auto& [name, value] :
       std::map<std::string, std::string>{{"roles", "log,ingress"},
                                          {"region", "eu"},
                                          {"zone", "a1"},
                                          {"log-level", "debug"},
                                          {"advertised-node", "r1:5122"},
                                          {"partitions", "4"},
                                          {"snapshot-destination", "s3://backups/orders"},
                                          {"ingress", ":81"},
                                          {"abort-timeout", "1h"}}) {
    EXPECT_EQ(value_of(name, arguments), value);
  }
}

TEST_F(Config, TheVariablesOfARestateClusterAreTranslated) {
  Words variables = {"RESTATE_METADATA_CLIENT__ADDRESSES=[http://a:5122]",
                     "RESTATE_BIFROST__REPLICATED_LOGLET__DEFAULT_LOG_REPLICATION={node: 3}",
                     "RESTATE_WORKER__SNAPSHOTS__DESTINATION=s3://backups/orders",
                     "RESTATE_WORKER__SNAPSHOTS__AWS_ENDPOINT_URL=http://store:9000",
                     "RESTATE_WORKER__SNAPSHOTS__AWS_REGION=local",
                     "RESTATE_WORKER__SNAPSHOTS__AWS_ACCESS_KEY_ID=key"};
  const std::string on_loopback = config_translate(file(""), variables).value();
  EXPECT_TRUE(on_loopback.contains("until you set:\n# node = \":5122\"\n")) << on_loopback;
  EXPECT_TRUE(on_loopback.contains("set the variable AWS_ACCESS_KEY_ID"));

  variables.insert(variables.end(), {"RESTATE_BIND_IP=10.0.0.1", "RESTATE_INGRESS__BIND_PORT=81",
                                     "RESTATE_ADMIN__BIND_IP=10.0.0.2"});
  const std::string ours = config_translate(file(""), variables).value();
  EXPECT_FALSE(ours.contains("Warning"));
  const Words arguments = {"--config", file(ours)};
  EXPECT_EQ(value_of("join", arguments), "a:5122");
  EXPECT_EQ(value_of("replication", arguments), "3");
  EXPECT_EQ(value_of("snapshot-destination", arguments),
            "s3://backups/orders?endpoint=http://store:9000&region=local");
  EXPECT_EQ(value_of("node", arguments), "10.0.0.1:5122");
  EXPECT_EQ(value_of("ingress", arguments), "10.0.0.1:81");
  EXPECT_EQ(value_of("admin", arguments), "10.0.0.2:9070");
}

TEST_F(Config, NoSourceOfAnySettingTakesAnUnexpandedVariable) {
  const auto expect_refused = [this](const std::string& name, const std::string& value) {
    const std::string entry = variable_of(name) + "=" + value;
    for (const std::string& said :
         {value_of(name, {}, {entry}), value_of(name, {"--config", file(entry)}),
          value_of(name, {"--config", file((name + " = '").append(value).append("'"))})}) {
      EXPECT_TRUE(said.contains("was not expanded")) << entry << ": " << said;
    }
  };
  for (const Option& option : all_options()) expect_refused(option.name, "${VOLUME}/x");
  for (const char* value :
       {"/$v", "${V:-/a}", "$(pwd)/a", "`pwd`", "%DATA%\\a", "{{ .Values.a }}", "${V"}) {
    expect_refused("data-dir", value);
  }
  expect_refused("http-proxy", "http://me:${PASSWORD}@proxy:1");
  expect_refused("http-proxy", "http://me:word@$PROXY:1");
}

TEST_F(Config, ValuesMayLookLikeVariables) {
  for (const std::string value : {"c$/a", "5$ or $5", "caf%C3%A9", "100%", "a~/b", "-1", "-",
                                  "http://me:pa$Word@proxy:1", "me:$ecret@proxy:1"}) {
    EXPECT_EQ(value_of("http-proxy", {"--http-proxy", value}), value);
  }
  EXPECT_EQ(value_of("zone", {"--zone=--region"}), "--region");
  EXPECT_EQ(value_of("zone", {"--zone", "$a"}, {"PERDURE_LITERAL_VALUES=Yes"}), "$a");
  for (const char* line : {"PERDURE_ZONE='$a'", R"(PERDURE_ZONE="\$a")", R"(PERDURE_ZONE=\$a)"}) {
    EXPECT_EQ(value_of("zone", {"--config", file(line)}), "$a");
  }
}

TEST_F(Config, VariablesThatMayBeInUseGetAWarning) {
  const auto check = [](const std::string& entry) {
    return config_check(serve({}, {entry}).value(), {}).value();
  };
  EXPECT_TRUE(check("PERDURE_ZONE=~/a").contains("not as your home"));
  std::filesystem::create_directory(folder.path() + "/${V}");
  for (const std::string& entry :
       Words{"PERDURE_DATA_DIR=" + folder.path() + "/${V}/data", "AWS_REGION=$R",
             "OTEL_EXPORTER_OTLP_HEADERS=authorization=Bearer ${T}",
             "PERDURE_SECRET_FILE=" + file("$(openssl rand -hex 32)", "s"),
             "PERDURE_ADMIN_TOKENS_FILE=" + file("ci admin ${THE_TOKEN_OF_THE_PIPELINE}", "t")}) {
    EXPECT_TRUE(check(entry).contains("was not expanded")) << entry;
  }
  for (const std::string& entry :
       Words{"AWS_SECRET_ACCESS_KEY=a$B", "AWS_CONFIG_FILE=~/a", "PS1=$PWD",
             "PERDURE_SECRET_FILE=" + file("0123456789$abcdef", "s")}) {
    EXPECT_FALSE(check(entry).contains("was not expanded")) << entry;
  }
}

TEST_F(Config, EnvFilesHaveEscapesAndValuesOfSeveralLines) {
  for (const auto& [written, value] :
       std::map<std::string, std::string>{{R"("[\"a\"]" # b)", R"(["a"])"},
                                          {R"("a\\\n\d")", "a\\\n\\d"},
                                          {"\"a\n# b\nC=d\"", "a\n# b\nC=d"},
                                          {"'a\n\\n'", "a\n\\n"},
                                          {R"('it'\''s')", "it's"},
                                          {R"('it\'s')", "it's"},
                                          {R"('C:\')", "C:\\"},
                                          {"C:\\", "C:\\"},
                                          {"a,\\\nb", "a,b"},
                                          {" a#b # c", "a#b"},
                                          {" # c", ""},
                                          {"1\nexport A", "1"}}) {
    const auto entries = parse_env_file("export\tA=" + written + "\nB=1").value();
    ASSERT_EQ(entries.size(), 2U) << written;
    EXPECT_EQ(entries[0].entry, "A=" + value);
    EXPECT_EQ(entries[1].line, 2 + static_cast<std::size_t>(std::ranges::count(written, '\n')));
  }
  for (const char* text :
       {"\nA=\"a\nB=\"b\"", "\nexport A=1 RESTATE_ROLES=a", "\n- RESTATE_ROLES=a"}) {
    EXPECT_TRUE(parse_env_file(text).error().detail.starts_with("line 2: ")) << text;
  }
}

TEST_F(Config, TheTranslationNamesAllThatItLeavesOut) {
  const Words left_out = {
      "database_url=hunter2",         "RESTATE_TLS__KEY_FILE=k",
      "RESTATE_AWS_PROFILE=p",        "RESTATE_ADDITIONAL_REQUEST_HEADERS={a=hunter2}",
      "RESTATE_OF_A_LATER_RELEASE=1", "RESTATE_BASE_DIR=${VOLUME}",
      "RESTATE_NODE_NAME=",           "RESTATE_ROLES",
      "RESTATE_CLUSTER_NAME='a\nb'",  "RESTATE_WORKER__SNAPSHOTS__AWS_REGION=r",
      "RESTATE_CONFIG=other.toml",    "MEMORY_LIMIT=1G"};
  std::string text;
  for (const std::string& line : left_out) text += line + "\n";
  for (const char* name : {".env.production", "restate"}) {
    const std::string ours =
        config_translate(file(text + "RUST_LOG=warn", name), Words{"RESTATE_NEW=1", "HOME=/"})
            .value();
    for (const std::string& line : left_out)
      EXPECT_TRUE(ours.contains(line.substr(0, line.find('=')))) << line;
    EXPECT_TRUE(ours.contains("RESTATE_NEW"));
    EXPECT_FALSE(ours.contains("hunter2") || ours.contains("HOME")) << ours;
    EXPECT_EQ(value_of("log-level", {"--config", file(ours)}), "warn");
  }
}

TEST_F(Config, AReplicationThatIsATableIsTranslated) {
  const std::string ours =
      config_translate(file("default-replication = {zone = 2, node = 3}"), {}).value();
  EXPECT_EQ(value_of("replication", {"--config", file(ours)}),
            value_of("replication", {"--replication", "{zone: 2, node: 3}"}));
}

TEST_F(Config, EveryReaderOfTextTakesAnyLineEnds) {
  const std::string path = file("vq_1\rvq_2\r\nvq_3\r\r\nvq_4\n\r");
  EXPECT_EQ(read_text_file(path).value(), "vq_1\nvq_2\nvq_3\nvq_4\n\n");
  EXPECT_EQ(read_credentials_file(path).value(), read_text_file(path).value());
  EXPECT_EQ(read_pause_file(path).value().size(), 4U);
  for (const char* text : {"# a\rzone = 'z'\n", "# a\rPERDURE_ZONE=z\n"}) {
    EXPECT_EQ(value_of("zone", {"--config", file(text)}), "z");
  }
}

TEST_F(Config, OtherSubcommandsAcceptTheSameSpellings) {
  for (const Words& arguments :
       std::vector<Words>{{"cluster", "status", "--watch", "--interval", "500ms"},
                          {"log", "dump", "--partition", "0", "--limit", "1k"},
                          {"log", "bench", "--record-bytes", "4 KiB", "--seconds", "1 min"}}) {
    const Result<Command> command = parse_command(arguments, {}, "1");
    EXPECT_TRUE(command) << command.error().detail;
  }
  const Words list = {"snapshot", "list", "--data_dir", "d", "--partition", "010"};
  EXPECT_EQ(std::get<HandleSnapshots>(parse_command(list, {}, "1").value()).partition,
            PartitionId(10));
}

}  // namespace
}  // namespace perdure::net::config_test
