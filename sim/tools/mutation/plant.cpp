#include "sim/tools/mutation/plant.h"

#include <fmt/format.h>
#include <google/protobuf/io/tokenizer.h>
#include <google/protobuf/text_format.h>

#include <algorithm>
#include <fstream>
#include <iterator>
#include <set>

#include "engine/base/text_file.h"
#include "sim/tools/mutation/mutant.pb.h"
#include "sim/tools/mutation/relaxed_syntax.h"

namespace perdure::sim::exam {

namespace {

namespace pb = google::protobuf;

// Protobuf counts lines from 0.
std::unexpected<Error> wrong(int line, std::string_view what) {
  return fail(Code::invalid, fmt::format("line {}: {}", line + 1, what));
}

class FirstSyntaxError final : public pb::io::ErrorCollector {
 public:
  void AddError(int line, pb::io::ColumnNumber, const std::string& message) override {
    if (error) return;
    error =
        wrong(line, message + " The format is defined in sim/tools/mutation/mutant.proto.").error();
  }
  std::optional<Error> error;
};

Class class_of(text::Mutant::Class value) {
  switch (value) {
    case text::Mutant::EASY: return Class::easy;
    case text::Mutant::HARD: return Class::hard;
    case text::Mutant::CONTROL: return Class::control;
    case text::Mutant::MEDIUM: break;
  }
  return Class::medium;
}

PlantKind kind_of(text::Mutant::Kind value) {
  switch (value) {
    case text::Mutant::EXPR: return PlantKind::expression;
    case text::Mutant::STMT: return PlantKind::statement;
    case text::Mutant::PATCH: break;
  }
  return PlantKind::patch;
}

Result<Edit> edit_of(const text::Mutant::Edit& edit, int line) {
  if (!edit.has_file()) return wrong(line, "the edit has no 'file' field");
  if (!edit.has_old()) return wrong(line, "the edit has no 'old' field");
  if (!edit.has_new_()) return wrong(line, "the edit has no 'new' field");
  if (std::filesystem::path(edit.file()).is_absolute() || edit.file().contains("..")) {
    return wrong(
        line,
        fmt::format(
            "invalid file '{}': give a path relative to the root of the source tree, without '..'",
            edit.file()));
  }
  if (edit.old().empty()) return wrong(line, "'old' is empty; give the text to replace");
  return Edit{.file = edit.file(), .old_text = edit.old(), .new_text = edit.new_()};
}

Result<std::string> read_file(const std::filesystem::path& path) {
  std::ifstream in(path, std::ios::binary);
  if (!in) return fail(Code::invalid, "cannot read " + path.string());
  return std::string((std::istreambuf_iterator<char>(in)), {});
}

std::size_t count(std::string_view text, std::string_view part) {
  std::size_t count = 0;
  for (std::size_t at = text.find(part); at != text.npos; at = text.find(part, at + 1)) ++count;
  return count;
}

}  // namespace

std::string_view name_of(Class value) {
  switch (value) {
    case Class::easy: return "EASY";
    case Class::medium: return "MEDIUM";
    case Class::hard: return "HARD";
    case Class::control: return "CONTROL";
  }
  return "?";
}

std::uint64_t seeds_of(Class value) {
  switch (value) {
    case Class::easy: return 50;
    case Class::medium: return 500;
    case Class::hard: return 5000;
    case Class::control: return 2000;
  }
  return 0;
}

std::string_view name_of(PlantKind kind) {
  switch (kind) {
    case PlantKind::expression: return "EXPR";
    case PlantKind::statement: return "STMT";
    case PlantKind::patch: return "PATCH";
  }
  return "?";
}

Result<Plant> parse_plant(std::string_view text) {
  text::Mutant mutant;
  FirstSyntaxError syntax;
  pb::TextFormat::ParseInfoTree places;
  pb::TextFormat::Parser parser;
  parser.RecordErrorsTo(&syntax);
  parser.WriteLocationsTo(&places);
  if (!parser.ParseFromString(to_strict_syntax(text), &mutant)) {
    return std::unexpected(syntax.error.value_or(Error{Code::invalid, "not protobuf text"}));
  }
  const auto line_of = [&](const std::string& field, int index = -1) {
    return places.GetLocation(text::Mutant::descriptor()->FindFieldByName(field), index).line;
  };
  if (mutant.has_story() && mutant.has_description()) {
    return wrong(line_of("story"),
                 "'story' is the former name of 'description'; give only 'description'");
  }
  Plant plant = {.id = mutant.id(),
                 .expected_within = class_of(mutant.class_()),
                 .expect = mutant.expect(),
                 .story = mutant.has_story() ? mutant.story() : mutant.description(),
                 .kind = kind_of(mutant.kind()),
                 .scenarios = {mutant.scenario().begin(), mutant.scenario().end()}};
  for (int i = 0; i < mutant.edit_size(); ++i) {
    TRY(edit, edit_of(mutant.edit(i), line_of("edit", i)));
    plant.edits.push_back(std::move(edit));
  }
  const char* missing = !mutant.has_id()       ? "id"
                        : !mutant.has_class_() ? "class"
                        : !mutant.has_kind()   ? "kind"
                        : plant.edits.empty()  ? "edit"
                                               : nullptr;
  if (missing != nullptr) {
    return fail(Code::invalid, fmt::format("the required field '{}' is missing", missing));
  }
  const bool fine = !plant.id.empty() && std::ranges::all_of(plant.id, [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '_' || c == '-' || c == '.';
  });
  if (!fine) {
    return wrong(line_of("id"),
                 fmt::format("invalid id '{}': use letters, digits, '_', '-' and '.'", plant.id));
  }
  return plant;
}

Result<Plants> load_plants(const std::filesystem::path& where) {
  std::vector<std::filesystem::path> files;
  std::error_code error;
  if (std::filesystem::is_directory(where, error)) {
    for (const auto& entry : std::filesystem::directory_iterator(where, error)) {
      if (entry.path().extension() == ".txtpb") files.push_back(entry.path());
    }
    std::ranges::sort(files);
  } else {
    files.push_back(where);
  }
  Plants plants;
  std::set<std::string> ids;
  for (const auto& file : files) {
    const auto plant = [&]() -> Result<Plant> {
      TRY(bytes, read_file(file));
      TRY(text, text_of_file(std::move(bytes)));
      TRY(read, parse_plant(text));
      if (!ids.insert(read.id).second) {
        return fail(
            Code::invalid,
            fmt::format("another file already uses the id '{}'; choose a unique one", read.id));
      }
      return read;
    }();
    if (plant) {
      plants.plants.push_back(*plant);
    } else {
      plants.refused.push_back(fmt::format("{}: {}", file.string(), plant.error().detail));
    }
  }
  if (files.empty())
    return fail(Code::invalid, "found no mutant files (*.txtpb) in " + where.string());
  return plants;
}

std::optional<std::string> misfit(const Plant& plant, const std::filesystem::path& root) {
  for (const Edit& edit : plant.edits) {
    const auto text = read_file(root / edit.file);
    if (!text) return "the source tree has no file " + edit.file;
    const std::size_t times = count(*text, edit.old_text);
    if (times != 1) {
      return fmt::format(
          "{} contains the 'old' text {} times; edit the mutant so that it occurs exactly once: {}",
          edit.file, times, edit.old_text);
    }
    for (const Edit& other : plant.edits) {
      if (&other == &edit || other.file != edit.file) continue;
      const std::size_t here = text->find(edit.old_text), there = text->find(other.old_text);
      if (there != text->npos && here <= there && there < here + edit.old_text.size()) {
        return "merge the two edits that overlap in " + edit.file;
      }
    }
  }
  return std::nullopt;
}

}  // namespace perdure::sim::exam
