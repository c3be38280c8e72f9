// An epoll instance. As on Linux, it has a list of the items that may be ready.
#pragma once

#include <sys/epoll.h>

#include <list>
#include <map>
#include <utility>
#include <vector>

#include "sim/posix/kernel/description.h"

namespace perdure::posix {

class Epoll final : public Description, private Watcher {
 public:
  Epoll() : Description(O_RDWR) {}
  ~Epoll() override;

  void control(int operation, int descriptor, Description& target, epoll_event wanted);
  std::vector<epoll_event> take_events(std::size_t count_max);
  std::uint32_t readiness() const override;

 private:
  struct Item {
    Description* target = nullptr;
    epoll_event wanted = {};
    bool is_enabled = true, is_listed = false;

    std::uint32_t events() const;  // that it would report now
  };
  using Items = std::map<std::pair<Description*, int>, Item>;

  void changed(Description& description, std::uint32_t events) override;
  void closed(Description& description) override;
  void list(Item& item);
  void erase(Items::iterator item);
  bool reaches(const Description& target) const;

  Items items_;  // by target and descriptor
  std::list<Item*> listed_;
};

}  // namespace perdure::posix
