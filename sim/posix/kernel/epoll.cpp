#include "sim/posix/kernel/epoll.h"

#include <algorithm>

namespace perdure::posix {

Epoll::~Epoll() {
  while (!items_.empty()) erase(items_.begin());
}

std::uint32_t Epoll::Item::events() const {
  return is_enabled ? target->readiness() & (wanted.events | POLLERR | POLLHUP) : 0;
}

bool Epoll::reaches(const Description& target) const {
  return this == &target || std::ranges::any_of(items_, [&](const auto& each) {
           const auto* const inner = dynamic_cast<const Epoll*>(each.second.target);
           return inner != nullptr && inner->reaches(target);
         });
}

void Epoll::control(int operation, int descriptor, Description& target, epoll_event wanted) {
  fail_if(&target == this, EINVAL);
  auto found = items_.find({&target, descriptor});
  if (operation == EPOLL_CTL_ADD) {
    const auto* const inner = dynamic_cast<const Epoll*>(&target);
    fail_if(inner != nullptr && inner->reaches(*this), ELOOP);
    fail_if(found != items_.end(), EEXIST);
    found = items_.emplace(std::pair(&target, descriptor), Item{.target = &target}).first;
    target.watchers.push_back(this);
  }
  fail_if(operation < EPOLL_CTL_ADD || operation > EPOLL_CTL_MOD, EINVAL);
  fail_if(found == items_.end(), ENOENT);
  if (operation == EPOLL_CTL_DEL) return erase(found);
  found->second.wanted = wanted;
  found->second.is_enabled = true;
  if (found->second.events() != 0) list(found->second);
}

void Epoll::erase(Items::iterator item) {
  std::vector<Watcher*>& others = item->second.target->watchers;
  if (const auto own = std::ranges::find(others, static_cast<Watcher*>(this)); own != others.end())
    others.erase(own);
  if (item->second.is_listed) listed_.remove(&item->second);
  items_.erase(item);
}

void Epoll::list(Item& item) {
  if (!std::exchange(item.is_listed, true)) listed_.push_back(&item);
  notify(POLLIN);
}

void Epoll::changed(Description& description, std::uint32_t events) {
  for (auto at = items_.lower_bound({&description, 0});
       at != items_.end() && at->second.target == &description; ++at) {
    Item& item = at->second;
    if (item.is_enabled && (events & (item.wanted.events | POLLERR | POLLHUP)) != 0) list(item);
  }
}

void Epoll::closed(Description& description) { erase(items_.lower_bound({&description, 0})); }

std::vector<epoll_event> Epoll::take_events(std::size_t count_max) {
  std::vector<epoll_event> taken;
  for (std::size_t left = listed_.size(); left > 0 && taken.size() < count_max; --left) {
    Item& item = *listed_.front();
    listed_.pop_front();
    const std::uint32_t events = item.events();
    item.is_listed = events != 0 && (item.wanted.events & (EPOLLET | EPOLLONESHOT)) == 0;
    if (item.is_listed) listed_.push_back(&item);
    if (events == 0) continue;
    item.is_enabled = (item.wanted.events & EPOLLONESHOT) == 0;
    taken.push_back({.events = events, .data = item.wanted.data});
  }
  return taken;
}

std::uint32_t Epoll::readiness() const {
  return std::ranges::any_of(listed_, [](const Item* item) { return item->events() != 0; }) ? POLLIN
                                                                                            : 0;
}

}  // namespace perdure::posix
