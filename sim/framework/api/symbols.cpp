#include "sim/framework/api/symbols.h"

#include <cxxabi.h>
#include <dlfcn.h>
#include <fmt/format.h>
#include <link.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <functional>
#include <map>
#include <sstream>
#include <utility>

#if __has_include(<backtrace.h>)
#include <backtrace.h>
#endif

#include "host/fiber.h"

namespace perdure::framework {
namespace {

std::string demangled(const char* symbol) {
  if (symbol == nullptr) return "";
  if (!std::string_view(symbol).starts_with("_Z")) return symbol;
  char* const plain = abi::__cxa_demangle(symbol, nullptr, nullptr, nullptr);
  std::string name = plain != nullptr ? plain : symbol;
  std::free(plain);
  return name;
}

#if __has_include(<backtrace.h>)

std::vector<SourceFrame> read_frames(std::uintptr_t address, const link_map& /*object*/) {
  const auto ignore = [](void* /*data*/, const char* /*message*/, int /*error*/) {};
  static backtrace_state* const state = backtrace_create_state(nullptr, 0, ignore, nullptr);
  std::vector<SourceFrame> frames;
  const auto add = [](void* data, std::uintptr_t, const char* file, int line, const char* name) {
    static_cast<std::vector<SourceFrame>*>(data)->push_back(
        {.function = demangled(name),
         .line = file != nullptr ? fmt::format("{}:{}", file, line) : ""});
    return 0;
  };
  backtrace_pcinfo(state, address, add, ignore, &frames);
  if (frames.empty()) frames.emplace_back();
  // The debug information has only the short name of a local function.
  const auto name = [](void* data, std::uintptr_t, const char* symbol, std::uintptr_t,
                       std::uintptr_t) {
    if (symbol != nullptr) static_cast<SourceFrame*>(data)->function = demangled(symbol);
  };
  backtrace_syminfo(state, address, name, ignore, &frames.back());
  return frames;
}

#else

std::vector<SourceFrame> read_frames(std::uintptr_t address, const link_map& object) {
  if (*object.l_name != '\0') return {};
  const std::string command = fmt::format("addr2line -Cfi -e /proc/{}/exe {:#x} </dev/null 2>&1",
                                          ::getpid(), address - object.l_addr);
  // NOLINTNEXTLINE(bugprone-command-processor): the command has only numbers in it
  std::FILE* const pipe = ::popen(command.c_str(), "r");
  if (pipe == nullptr) return {};
  std::stringstream lines;
  for (int c = std::fgetc(pipe); c != EOF; c = std::fgetc(pipe)) lines << static_cast<char>(c);
  if (::pclose(pipe) != 0) return {};
  std::vector<SourceFrame> frames;
  for (std::string function, line; std::getline(lines, function) && std::getline(lines, line);) {
    const bool has_line = !line.ends_with(":?") && !line.ends_with(":0");
    frames.push_back({.function = function == "??" ? "" : function,
                      .line = has_line ? line.substr(0, line.find(" (discriminator")) : ""});
  }
  // An inlined local function, such as a lambda, gets the name of the symbol that contains it,
  // while that symbol's own frame gets only a short name.
  if (frames.size() > 1 && frames.front().function.contains(frames.back().function))
    frames.back().function = std::exchange(frames.front().function, "an inlined function");
  return frames;
}

#endif

std::vector<SourceFrame> look_up(std::uintptr_t address) {
  Dl_info info = {};
  link_map* object = nullptr;
  // NOLINTNEXTLINE(performance-no-int-to-ptr): stacks are kept as numbers
  if (::dladdr1(reinterpret_cast<void*>(address), &info, reinterpret_cast<void**>(&object),
                RTLD_DL_LINKMAP) == 0)
    return {{.library = "an unknown library"}};
  std::vector<SourceFrame> frames = read_frames(address, *object);
  if (frames.empty()) frames.emplace_back();
  if (frames.back().function.empty()) frames.back().function = demangled(info.dli_sname);
  const std::string_view path = object->l_name;
  for (SourceFrame& frame : frames) frame.library = path.substr(path.rfind('/') + 1);
  return frames;
}

// The demangler alone can need hundreds of KiB.
void run_on_large_stack(std::function<void()> work) {
  host::StackPool stacks;
  stacks.set_stack_bytes(std::size_t{8} << 20);
  host::Fiber fiber;
  fiber.begin(
      stacks.take(io::Stack::large),
      [](void* function) { (*static_cast<std::function<void()>*>(function))(); }, &work);
  fiber.resume();
  stacks.put(fiber.bury());
}

}  // namespace

const std::vector<SourceFrame>& frames_at(std::uintptr_t address) {
  static std::map<std::uintptr_t, std::vector<SourceFrame>> known;
  std::vector<SourceFrame>& frames = known[address];
  if (frames.empty()) run_on_large_stack([&] { frames = look_up(address); });
  return frames;
}

}  // namespace perdure::framework
