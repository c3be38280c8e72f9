// A queue of lanes in which scopes take turns, and the lanes of one scope take turns with each
// other.
#pragma once

#include <cstdint>
#include <map>
#include <string>

namespace perdure::flow {

class Turns {
 public:
  using Place = std::uint64_t;

  // `lane` is a lane's prefix, which must outlive its stay.
  Place push(const std::string& scope, const std::string& lane);
  void remove(const std::string& scope, Place place);
  // The next lane, which pop() also removes. Precondition: !empty().
  const std::string& front() const;
  const std::string& pop();
  bool empty() const { return order_.empty(); }

 private:
  struct Scope {
    Place place = 0;
    std::map<Place, const std::string*> lanes;
  };
  using Scopes = std::map<std::string, Scope>;

  Scopes scopes_;
  std::map<Place, Scopes::iterator> order_;
  Place last_ = 0;
};

}  // namespace perdure::flow
