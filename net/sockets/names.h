// io::Names by the system's resolver (/etc/hosts, DNS).
//
// The resolver blocks, for half a minute if a DNS server is silent. Each name that is being looked
// up therefore has a thread of its own, which all its callers share and nobody joins. An answer is
// used for a second. If the next lookup is slow, or its server fails, the last answer is used.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "engine/io/names.h"
#include "net/loop/offload.h"

namespace perdure::net {

class SystemNames : public io::Names {
 public:
  // Blocks. Errors: not_found if the name does not exist, retry_later if that is not known.
  using LookUp = std::function<Result<std::vector<std::string>>(const std::string& host)>;

  explicit SystemNames(Offload& offload) : SystemNames(offload.loop()) {}
  explicit SystemNames(Loop& loop, LookUp look_up = {});
  ~SystemNames() override;
  SystemNames(const SystemNames&) = delete;
  SystemNames& operator=(const SystemNames&) = delete;

  Result<std::vector<std::string>> resolve(std::string_view host, Instant deadline) override;

 private:
  struct Name;
  struct Mailbox;

  Result<void> begin_lookup(const std::string& host, const std::shared_ptr<Name>& name);

  Loop& loop_;
  const LookUp look_up_;
  const std::shared_ptr<Mailbox> mailbox_;
  std::map<std::string, std::shared_ptr<Name>, std::less<>> names_;
};

}  // namespace perdure::net
