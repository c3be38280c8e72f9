#include "engine/replica/rot_watch.h"

#include <utility>

namespace perdure::replica {
namespace {

struct RotWatch {
  std::function<void()> met;

  template <class T>
  Result<T> operator()(Result<T> result) const {
    if (!result && result.error().code == Code::corrupt) met();
    return result;
  }
};

class WatchedCursor final : public io::Cursor {
 public:
  WatchedCursor(std::unique_ptr<io::Cursor> cursor, const RotWatch& watched)
      : cursor_(std::move(cursor)), watched_(watched) {}

  Result<std::vector<std::pair<std::string, std::string>>> next(std::size_t bytes_max) override {
    return watched_(cursor_->next(bytes_max));
  }

 private:
  const std::unique_ptr<io::Cursor> cursor_;
  const RotWatch watched_;
};

class WatchedFamily final : public io::Family {
 public:
  WatchedFamily(std::unique_ptr<io::Family> family, RotWatch watched)
      : family_(std::move(family)), watched_(std::move(watched)) {}

  io::Peek peek(std::string_view key, std::string& value) override {
    return family_->peek(key, value);
  }
  Result<std::optional<std::string>> get(std::string_view key) override {
    return watched_(family_->get(key));
  }
  Result<std::vector<std::optional<std::string>>> get_all(
      const std::vector<std::string>& keys) override {
    return watched_(family_->get_all(keys));
  }
  Result<std::unique_ptr<io::Cursor>> scan(std::string_view from, std::string_view to) override {
    TRY(cursor, watched_(family_->scan(from, to)));
    return std::make_unique<WatchedCursor>(std::move(cursor), watched_);
  }
  Result<void> ingest(io::Run run) override { return watched_(family_->ingest(std::move(run))); }
  Result<bool> reclaim() override { return watched_(family_->reclaim()); }
  Result<void> compact_older_than(std::chrono::seconds age) override {
    return watched_(family_->compact_older_than(age));
  }
  bool is_export_slow() const override { return family_->is_export_slow(); }
  Result<void> prepare_export() override { return watched_(family_->prepare_export()); }
  Result<void> export_to(std::string_view folder) override {
    return watched_(family_->export_to(folder));
  }
  bool is_final(std::string_view exported_file) const override {
    return family_->is_final(exported_file);
  }
  std::optional<io::FileDigest> digest_of(std::string_view exported_file) const override {
    return family_->digest_of(exported_file);
  }
  // The scrubber decides itself when to report what it finds.
  Result<std::vector<std::string>> files() override { return family_->files(); }
  Result<std::uint64_t> verify_file(std::string_view name) override {
    return family_->verify_file(name);
  }

 private:
  const std::unique_ptr<io::Family> family_;
  const RotWatch watched_;
};

}  // namespace

std::unique_ptr<io::Family> watch_for_rot(std::unique_ptr<io::Family> family,
                                          std::function<void()> met) {
  return std::make_unique<WatchedFamily>(std::move(family), RotWatch{std::move(met)});
}

}  // namespace perdure::replica
