#include "engine/console/assets.h"

#include <algorithm>
#include <string>
#include <utility>

#include "engine/base/bytes.h"

namespace perdure::console {
namespace {

constexpr std::string_view ui_root = "/ui/";
constexpr std::string_view hashed_folder = "assets/";  // its file names change with their content

constexpr std::string_view content_security_policy =
    "default-src 'self'; img-src 'self' data:; object-src 'none'; base-uri 'none'; "
    "form-action 'none'; frame-ancestors 'none'";

std::string_view content_type_of(std::string_view path) {
  constexpr std::pair<std::string_view, std::string_view> types[] = {
      {".html", "text/html; charset=utf-8"},
      {".js", "text/javascript; charset=utf-8"},
      {".css", "text/css; charset=utf-8"},
      {".txt", "text/plain; charset=utf-8"},
      {".json", "application/json"},
      {".svg", "image/svg+xml"},
      {".png", "image/png"},
      {".woff2", "font/woff2"}};
  for (const auto& [extension, type] : types) {
    if (path.ends_with(extension)) return type;
  }
  return "application/octet-stream";
}

// Any other path is a page of the application, which reads it from the address bar. Such a path
// may contain dots, because it may contain the name of a service or the key of an object.
const Asset* find_asset(std::span<const Asset> assets, std::string_view path) {
  auto found = std::ranges::find(assets, path, &Asset::path);
  if (found == assets.end() && !path.starts_with(hashed_folder)) {
    found = std::ranges::find(assets, "index.html", &Asset::path);
  }
  return found == assets.end() ? nullptr : &*found;
}

// The page names its files by relative paths, because a proxy may have removed a prefix.
std::string page_at(std::string_view page_path, std::string html) {
  std::string up = "\"./";
  for (auto depth = std::ranges::count(page_path, '/'); depth > 0; --depth) up += "../";
  constexpr std::string_view absolute = "\"/ui/";
  for (std::size_t at = 0; (at = html.find(absolute, at)) != std::string::npos; at += up.size())
    html.replace(at, absolute.size(), up);
  return html;
}

}  // namespace

bool is_asset_path(std::string_view path) {
  return path == "/" || path == "/ui" || path.starts_with(ui_root);
}

void serve_asset(std::span<const Asset> assets, io::Exchange& exchange) {
  const io::Request& request = exchange.request();
  const std::string_view path =
      std::string_view(request.target).substr(0, request.target.find('?'));
  CHECK(is_asset_path(path));
  if (request.method != "GET" && request.method != "HEAD") {
    return exchange.respond({.status = 405, .headers = {{"allow", "GET,HEAD"}}}, "");
  }
  if (!path.starts_with(ui_root)) {
    // The location is relative, so that it also holds behind a proxy that adds a prefix.
    return exchange.respond({.status = 307, .headers = {{"location", "ui/"}}}, "");
  }
  const Asset* const asset = find_asset(assets, path.substr(ui_root.size()));
  if (asset == nullptr) return exchange.respond({.status = 404}, "");

  const std::string tag = '"' + std::to_string(hash64(asset->bytes)) + '"';
  const std::string* const cached = io::find_header(request.headers, "if-none-match");
  const bool is_unchanged = cached != nullptr && cached->contains(tag);
  const bool is_hashed = asset->path.starts_with(hashed_folder);
  io::Response response{
      .status = is_unchanged ? 304 : 200,
      .headers = {{"content-type", std::string(content_type_of(asset->path))},
                  {"content-security-policy", std::string(content_security_policy)},
                  {"x-content-type-options", "nosniff"},
                  {"referrer-policy", "same-origin"},
                  {"cache-control", is_hashed ? "max-age=31536000, immutable" : "no-cache"},
                  {"etag", tag}}};
  const bool has_body = !is_unchanged && request.method == "GET";
  std::string body(has_body ? asset->bytes : std::string_view());
  if (asset->path == "index.html") body = page_at(path.substr(ui_root.size()), std::move(body));
  exchange.respond(std::move(response), std::move(body));
}

}  // namespace perdure::console
