#include "net/objects/aws_config.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <ranges>
#include <system_error>

#include "engine/base/text_file.h"
#include "engine/s3/round_trip.h"
#include "engine/wire/values.h"
#include "net/config/environment.h"
#include "net/loop/fd.h"
#include "net/objects/url.h"

namespace perdure::net {
namespace {

constexpr std::size_t aws_file_bytes_max = 1 << 20;

Result<std::string> read_token_file(const std::string& path) {
  const Result<std::string> text = read_credentials_file(path);
  if (!text) return fail(Code::invalid, "no token for AWS credentials: " + text.error().detail);
  return std::string(trim_whitespace(*text));
}

// A nested property, such as `endpoint_url` indented below `s3 =`, is named "s3.endpoint_url".
using IniSections = std::map<std::string, AwsVariables>;

Result<IniSections> parse_aws_ini(std::string_view text, const std::string& path) {
  IniSections sections;
  AwsVariables* section = nullptr;
  std::string parent;  // the last property that was not nested
  std::size_t parent_indent = 0, number = 0;
  for (const auto range : std::views::split(text, '\n')) {
    ++number;
    const std::string_view raw(range.begin(), range.end());
    std::string_view line = trim_whitespace(raw);
    if (line.empty() || line.starts_with('#') || line.starts_with(';')) continue;
    for (const char* comment : {" #", " ;", "\t#", "\t;"})
      line = line.substr(0, line.find(comment));
    if (line.starts_with('[') && line.contains(']')) {
      const std::string_view title = trim_whitespace(line.substr(1, line.find(']') - 1));
      const std::size_t space = title.find_first_of(" \t");
      std::string name(title.substr(0, space));
      if (space != std::string_view::npos) {
        name.append(" ").append(trim_whitespace(title.substr(space)));
      }
      section = &sections[name];
      parent.clear();
      continue;
    }
    const std::size_t indent = raw.find_first_not_of(" \t");
    const bool nested = !parent.empty() && indent > parent_indent;
    const std::size_t equals = line.find_first_of("=:");
    if (equals == std::string_view::npos && nested) continue;  // a value of several lines
    if (equals == std::string_view::npos || section == nullptr) {
      return fail(Code::invalid, "line " + std::to_string(number) + " of '" + path +
                                     "' is neither a [section] nor a name = value in one");
    }
    std::string name(trim_whitespace(line.substr(0, equals)));
    for (char& c : name) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
    if (nested) {
      name.insert(0, parent + ".");
    } else {
      parent = name;
      parent_indent = indent;
    }
    (*section)[name] = trim_whitespace(line.substr(equals + 1));
  }
  return sections;
}

// The variables and the selected profile. An empty value counts as unset.
class AwsConfig {
 public:
  static Result<AwsConfig> load(const AwsVariables& variables) {
    AwsConfig config(variables);
    TRY(settings, config.read_ini("AWS_CONFIG_FILE", "~/.aws/config"));
    TRY(keys, config.read_ini("AWS_SHARED_CREDENTIALS_FILE", "~/.aws/credentials"));
    const std::string& name = config.profile_name_;
    bool found = name == "default";
    const auto add = [&](const IniSections& sections, const std::string& title) {
      const auto section = sections.find(title);
      if (section == sections.end()) return;
      found = true;
      for (const auto& [property, value] : section->second) config.profile_[property] = value;
    };
    if (name == "default") add(settings, name);
    add(settings, "profile " + name);
    add(keys, name);
    if (!found) {
      return fail(Code::invalid, "AWS_PROFILE is '" + name +
                                     "', but the AWS config and credentials files have no such "
                                     "profile; add it, or unset AWS_PROFILE");
    }
    config.services_ = settings["services " + config.property("services")];
    TRY(is_fips, config.is_on("AWS_USE_FIPS_ENDPOINT", "use_fips_endpoint"));
    TRY(is_dual_stack, config.is_on("AWS_USE_DUALSTACK_ENDPOINT", "use_dualstack_endpoint"));
    config.variant_ = {.is_fips = is_fips, .is_dual_stack = is_dual_stack};
    return config;
  }

  std::string variable(std::string_view name) const { return value_in(variables_, name); }
  std::string property(std::string_view name) const { return value_in(profile_, name); }
  std::string either(std::string_view variable_name, std::string_view property_name) const {
    const std::string value = variable(variable_name);
    return value.empty() ? property(property_name) : value;
  }
  Result<bool> is_on(std::string_view variable_name, std::string_view property_name) const {
    const std::string text = either(variable_name, property_name);
    Result<bool> value = text.empty() ? false : wire::boolean_value(text);
    if (value) return value;
    const std::string origin = variable(variable_name).empty()
                                   ? std::string(property_name) + in_profile()
                                   : std::string(variable_name);
    return fail(Code::invalid, origin + ": " + value.error().detail);
  }
  s3::EndpointVariant variant() const { return variant_; }
  std::string in_profile() const { return " in AWS profile '" + profile_name_ + "'"; }

  std::string expand_home(const std::string& path) const {
    return path.starts_with("~/") ? variable("HOME") + path.substr(1) : path;
  }

  Result<std::optional<s3::Endpoint>> endpoint(const std::string& service,
                                               const std::string& own_variable) const {
    const std::string ignore =
        either("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "ignore_configured_endpoint_urls");
    if (parse_switch(ignore).value_or(false)) return std::nullopt;
    const std::pair<std::string, std::string> candidates[] = {
        {variable(own_variable), own_variable},
        {variable("AWS_ENDPOINT_URL"), "AWS_ENDPOINT_URL"},
        {value_in(services_, service + ".endpoint_url"), "endpoint_url" + in_profile()},
        {property(service + ".endpoint_url"), "endpoint_url" + in_profile()},
        {property("endpoint_url"), "endpoint_url" + in_profile()}};
    for (const auto& [url, origin] : candidates) {
      if (url.empty()) continue;
      TRY(parsed, s3::parse_endpoint(url, origin));
      return parsed;
    }
    return std::nullopt;
  }

 private:
  explicit AwsConfig(const AwsVariables& variables)
      : variables_(variables), profile_name_(variable("AWS_PROFILE")) {
    if (profile_name_.empty()) profile_name_ = "default";
  }

  static std::string value_in(const AwsVariables& values, std::string_view name) {
    const auto found = values.find(name);
    return found == values.end() ? "" : std::string(trim_whitespace(found->second));
  }

  Result<IniSections> read_ini(std::string_view path_variable, const char* usual_path) const {
    const std::string named = variable(path_variable);
    const std::string path = expand_home(named.empty() ? usual_path : named);
    // A service often may not enter its home directory, as under systemd's ProtectHome.
    if (named.empty() && ::access(path.c_str(), F_OK) != 0) return IniSections();
    const Result<std::string> text = read_credentials_file(path);
    if (text) return parse_aws_ini(*text, path);
    if (text.error().code == Code::not_found) return IniSections();
    return std::unexpected(text.error());
  }

  AwsVariables variables_;
  std::string profile_name_;
  s3::EndpointVariant variant_;
  AwsVariables profile_, services_;
};

Result<s3::CredentialSource> static_keys(s3::Credentials keys, const std::string& names) {
  if (!keys.key_id.empty() && !keys.secret.empty()) return keys;
  return fail(Code::invalid, "only one of " + names + " is set; set both or neither");
}

Result<s3::CredentialSource> web_identity(const AwsConfig& config, const std::string& token_file,
                                          const std::string& region) {
  s3::WebIdentity identity = {
      .role_arn = config.either("AWS_ROLE_ARN", "role_arn"),
      .session_name = config.either("AWS_ROLE_SESSION_NAME", "role_session_name")};
  if (identity.role_arn.empty()) {
    return fail(Code::invalid, "a web identity token file is set, but no role; set AWS_ROLE_ARN");
  }
  if (identity.session_name.empty()) identity.session_name = "perdure";
  TRY(sts, config.endpoint("sts", "AWS_ENDPOINT_URL_STS"));
  identity.sts = sts.value_or(
      s3::aws_endpoint("sts", region.empty() ? "us-east-1" : region, config.variant()));
  TRY(token, read_token_file(config.expand_home(token_file)));
  identity.token = std::move(token);
  return identity;
}

// The hosts to which AWS's SDKs send a container's token without TLS.
bool is_container_agent(const std::string& host) {
  in_addr address = {};
  const bool loopback =
      ::inet_pton(AF_INET, host.c_str(), &address) == 1 && host.starts_with("127.");
  return loopback || host == "localhost" || host == "::1" || host == "169.254.170.2" ||
         host == "169.254.170.23" || host == "fd00:ec2::23";
}

Result<s3::CredentialSource> container_role(const AwsConfig& config, const std::string& url,
                                            const std::string& setting) {
  TRY(parsed, s3::parse_url(url, setting));
  if (parsed.scheme == "http" && !is_container_agent(parsed.host())) {
    return fail(Code::invalid, setting + " names " + parsed.host() +
                                   "; use https, a loopback address, or the agent of ECS or EKS");
  }
  s3::ContainerRole role = {.url = parsed,
                            .authorization = config.variable("AWS_CONTAINER_AUTHORIZATION_TOKEN")};
  if (const auto file = config.variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"); !file.empty()) {
    TRY(token, read_token_file(file));
    role.authorization = std::move(token);
  }
  return role;
}

Result<s3::CredentialSource> instance_role(const AwsConfig& config) {
  if (parse_switch(config.variable("AWS_EC2_METADATA_DISABLED")).value_or(false)) {
    return fail(Code::invalid,
                "found no AWS credentials; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or "
                "select a profile with AWS_PROFILE");
  }
  constexpr const char* setting = "AWS_EC2_METADATA_SERVICE_ENDPOINT";
  std::string url = config.either(setting, "ec2_metadata_service_endpoint");
  if (url.empty()) {
    const std::string mode = config.either("AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE",
                                           "ec2_metadata_service_endpoint_mode");
    url = mode.ends_with('6') ? "http://[fd00:ec2::254]" : "http://169.254.169.254";
  }
  TRY(service, s3::parse_endpoint(url, setting));
  return s3::InstanceRole{service};
}

Result<s3::Encryption> requested_encryption(const AwsConfig& config) {
  const std::string given = config.variable("AWS_SERVER_SIDE_ENCRYPTION");
  const std::string key = config.variable("AWS_SSE_KMS_KEY_ID");
  std::string algorithm = given.empty() && !key.empty() ? "aws:kms" : wire::keyword_of(given);
  if (algorithm == "aes256") {
    algorithm = "AES256";
    if (!key.empty()) {
      return fail(Code::invalid,
                  "AWS_SSE_KMS_KEY_ID is set, but AWS_SERVER_SIDE_ENCRYPTION is AES256, which uses "
                  "no KMS key; set it to aws:kms, or unset the key");
    }
  } else if (!algorithm.empty() && algorithm != "aws:kms" && algorithm != "aws:kms:dsse") {
    return fail(Code::invalid, "AWS_SERVER_SIDE_ENCRYPTION is '" + s3::printable(given) +
                                   "'; set it to AES256, aws:kms or aws:kms:dsse");
  }
  if (std::ranges::any_of(key, [](char c) { return c <= ' ' || c > '~'; })) {
    return fail(Code::invalid, "AWS_SSE_KMS_KEY_ID is '" + s3::printable(key) +
                                   "'; set it to the ARN, id or alias of a KMS key");
  }
  return s3::Encryption{.algorithm = algorithm, .kms_key = key};
}

}  // namespace

AwsVariables aws_variables() {
  AwsVariables variables;
  for (const std::string_view text : process_environment()) {
    const std::size_t equals = text.find('=');
    if (equals != std::string_view::npos &&
        (text.starts_with("AWS_") || text.starts_with("HOME="))) {
      variables.emplace(text.substr(0, equals), text.substr(equals + 1));
    }
  }
  return variables;
}

Result<S3Settings> resolve_s3_settings(s3::Location location, const AwsVariables& variables) {
  TRY(config, AwsConfig::load(variables));
  if (location.region.empty()) location.region = config.variable("AWS_REGION");
  if (location.region.empty()) location.region = config.either("AWS_DEFAULT_REGION", "region");
  if (!location.region.empty() && !s3::is_region(location.region)) {
    return fail(Code::invalid, "'" + location.region +
                                   "' is not a region; set AWS_REGION to a name such as eu-west-1");
  }
  if (!location.endpoint) {
    TRY(endpoint, config.endpoint("s3", "AWS_ENDPOINT_URL_S3"));
    location.endpoint = std::move(endpoint);
  }
  location.variant = config.variant();
  TRY(encryption, requested_encryption(config));
  location.encryption = std::move(encryption);
  const std::string style = config.property("s3.addressing_style");
  if (!location.path_style && (style == "path" || style == "virtual")) {
    location.path_style = style == "path";
  }
  if (location.endpoint && !location.path_style.value_or(true)) {
    const std::string host = location.endpoint->host();
    if (host.contains(':') || host.find_first_not_of("0123456789.") == std::string::npos) {
      return fail(Code::invalid, "the endpoint " + host +
                                     " is an IP address, which needs path-style requests; add "
                                     "path-style=true to the URL");
    }
  }
  return S3Settings{.location = std::move(location),
                    .ca_bundle = config.expand_home(config.either("AWS_CA_BUNDLE", "ca_bundle"))};
}

Result<LambdaSettings> resolve_lambda_settings(const AwsVariables& variables,
                                               const std::string& region) {
  TRY(config, AwsConfig::load(variables));
  TRY(lambda, config.endpoint("lambda", "AWS_ENDPOINT_URL_LAMBDA"));
  TRY(sts, config.endpoint("sts", "AWS_ENDPOINT_URL_STS"));
  return LambdaSettings{
      .lambda = lambda.value_or(s3::aws_endpoint("lambda", region, config.variant())),
      .sts = sts.value_or(s3::aws_endpoint("sts", region, config.variant())),
      .ca_bundle = config.expand_home(config.either("AWS_CA_BUNDLE", "ca_bundle"))};
}

Result<std::string> read_credentials_file(const std::string& path) {
  const auto unreadable = [&] {
    const int error = errno;
    return fail(error == ENOENT || error == ENOTDIR ? Code::not_found : Code::invalid,
                "cannot read '" + path + "': " + std::generic_category().message(error));
  };
  const Fd file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!file.open()) return unreadable();
  std::string text(aws_file_bytes_max + 1, '\0');
  for (std::size_t size = 0; size < text.size();) {
    const ::ssize_t count = ::read(file.get(), text.data() + size, text.size() - size);
    if (count < 0) return unreadable();
    if (count == 0) {
      Result<std::string> decoded = text_of_file(text.substr(0, size));
      if (decoded) return decoded;
      return fail(Code::invalid, "cannot read '" + path + "': " + decoded.error().detail);
    }
    size += static_cast<std::size_t>(count);
  }
  return fail(Code::invalid, "cannot read '" + path + "': it exceeds 1 MiB");
}

Result<s3::CredentialSource> find_credential_source(const AwsVariables& variables,
                                                    const std::string& region) {
  TRY(config, AwsConfig::load(variables));
  s3::Credentials keys = {config.variable("AWS_ACCESS_KEY_ID"),
                          config.variable("AWS_SECRET_ACCESS_KEY"),
                          config.variable("AWS_SESSION_TOKEN")};
  if (!keys.key_id.empty() || !keys.secret.empty()) {
    return static_keys(keys, "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
  }
  const std::string token_file =
      config.either("AWS_WEB_IDENTITY_TOKEN_FILE", "web_identity_token_file");
  if (!token_file.empty()) return web_identity(config, token_file, region);

  for (const std::string name :
       {"role_arn", "credential_process", "sso_session", "sso_start_url"}) {
    if (config.property(name).empty()) continue;
    return fail(Code::invalid, name + config.in_profile() +
                                   " is not supported; use access keys, web identity, or the role "
                                   "of a container or instance");
  }
  keys = {config.property("aws_access_key_id"), config.property("aws_secret_access_key"),
          config.property("aws_session_token")};
  if (!keys.key_id.empty() || !keys.secret.empty()) {
    return static_keys(keys, "aws_access_key_id and aws_secret_access_key" + config.in_profile());
  }

  constexpr const char* relative = "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI";
  constexpr const char* full = "AWS_CONTAINER_CREDENTIALS_FULL_URI";
  if (const std::string path = config.variable(relative); !path.empty()) {
    return container_role(config, "http://169.254.170.2" + path, relative);
  }
  if (const std::string url = config.variable(full); !url.empty()) {
    return container_role(config, url, full);
  }
  return instance_role(config);
}

}  // namespace perdure::net
