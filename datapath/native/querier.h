// The IGMP and MLD querier of one network on this host: which groups have listeners behind the bridge. It keeps no state for each
// listener. When one leaves it asks whether others remain, so no container can end another's membership. Timers have the
// defaults of RFC 3376, section 8.
#pragma once
#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "group_frames.h"

namespace weave {

// The limit per host, as in features/multicast/memberships.ts.
constexpr size_t groupsMax = 1024;

class Querier {
 public:
  void joined(const Group &group, Micros now) {
    if (members_.size() >= groupsMax && members_.count(group) == 0) {
      isChanged_ = isChanged_ || isComplete_;
      isComplete_ = false;
      completeAt_ = now + membershipInterval;
      return;
    }
    const auto [entry, isNew] = members_.try_emplace(group);
    entry->second.expires = now + membershipInterval;
    // Otherwise only the answer to the last query would count, and one lost frame would end the membership.
    entry->second.queriesLeft = 0;
    isChanged_ = isChanged_ || (isNew && isComplete_);
  }

  void mayHaveLeft(const Group &group) {
    const auto found = members_.find(group);
    if (found != members_.end() && found->second.queriesLeft == 0) found->second.queriesLeft = repeats;
  }

  // The next tick asks for all groups.
  void queryNow() { queryAt_ = 0; }

  // `send(group, answerWithin)` writes a query.
  template <typename Send>
  void tick(Micros now, Send send) {
    if (now >= queryAt_) {
      const bool isStarting = startQueriesLeft_ > 0;
      if (isStarting) {
        startQueriesLeft_--;
        completeAt_ = std::max(completeAt_, now + quickAnswer + grace);
      }
      queryAt_ = now + (startQueriesLeft_ > 0 ? quickAnswer : queryInterval);
      for (const Group &all : {allGroups4, allGroups6}) send(all, isStarting ? quickAnswer : slowAnswer);
    }
    if (!isComplete_ && startQueriesLeft_ == 0 && now >= completeAt_) isComplete_ = isChanged_ = true;
    for (auto entry = members_.begin(); entry != members_.end();) {
      Membership &one = entry->second;
      if (one.queriesLeft > 0 && now >= one.queryAt) {
        one.queryAt = now + quickAnswer;
        if (--one.queriesLeft == 0) one.expires = std::min(one.expires, now + quickAnswer + grace);
        send(entry->first, quickAnswer);
      }
      const bool isOver = now >= one.expires;
      isChanged_ = isChanged_ || (isOver && isComplete_);
      entry = isOver ? members_.erase(entry) : std::next(entry);
    }
  }

  // False until the first queries are answered, and while there are too many groups: any group may have listeners.
  bool isComplete() const { return isComplete_; }
  size_t size() const { return members_.size(); }
  std::vector<Group> groups() const {
    std::vector<Group> all;
    for (const auto &entry : members_) all.push_back(entry.first);
    return all;
  }
  // Whether `isComplete`, or the groups of a complete querier, changed since the last call.
  bool takeChanged() { return std::exchange(isChanged_, false); }

 private:
  static constexpr unsigned repeats = 2;
  static constexpr Micros quickAnswer = 1_s;
  static constexpr Micros slowAnswer = 10_s;
  static constexpr Micros grace = 500_ms;
  static constexpr Micros membershipInterval = repeats * queryInterval + slowAnswer;

  struct Membership {
    Micros expires = 0;
    // Queries that ask whether a listener remains, and the earliest time of the next.
    unsigned queriesLeft = 0;
    Micros queryAt = 0;
  };

  std::map<Group, Membership> members_;
  Micros queryAt_ = 0;
  unsigned startQueriesLeft_ = repeats;
  Micros completeAt_ = 0;
  bool isComplete_ = false;
  bool isChanged_ = true;
};

}  // namespace weave
