// The IGMP and MLD querier of one network on this host. It tracks which groups have listeners behind the bridge, but
// keeps no state for each listener. When a listener leaves, the querier asks whether others remain, so no container can
// end another container's membership. The timers have the defaults of RFC 3376, section 8.
#pragma once
#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "group_frames.h"

namespace weave {

// The most multicast groups that are tracked for one host, as in features/multicast/memberships.ts.
constexpr size_t groupsMax = 1024;

class Querier {
 public:
  void joined(const Group &group, Micros now) {
    if (members_.size() >= groupsMax && !members_.contains(group)) {
      isChanged_ = isChanged_ || isComplete_;
      isComplete_ = false;
      completeAt_ = now + membershipInterval;
      return;
    }
    const auto [entry, isNew] = members_.try_emplace(group);
    entry->second.expires = now + membershipInterval;
    // A report cancels the remaining queries after a leave. Otherwise the last of these queries would shorten the
    // membership's lifetime again, and the membership would end if the one answer to that query were lost.
    entry->second.queriesLeft = 0;
    isChanged_ = isChanged_ || (isNew && isComplete_);
  }

  // Handles a leave: schedules group-specific queries, and the membership ends unless a listener answers them.
  void mayHaveLeft(const Group &group) {
    const auto found = members_.find(group);
    if (found != members_.end() && found->second.queriesLeft == 0) found->second.queriesLeft = repeats;
  }

  // Makes the next tick send a general query.
  void queryNow() { queryAt_ = 0; }

  // Sends the queries that are due by calling `send(group, answerWithin)`, and removes expired memberships.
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
      Membership &membership = entry->second;
      if (membership.queriesLeft > 0 && now >= membership.queryAt) {
        membership.queryAt = now + quickAnswer;
        if (--membership.queriesLeft == 0) membership.expires = std::min(membership.expires, now + quickAnswer + grace);
        send(entry->first, quickAnswer);
      }
      const bool isOver = now >= membership.expires;
      isChanged_ = isChanged_ || (isOver && isComplete_);
      entry = isOver ? members_.erase(entry) : std::next(entry);
    }
  }

  // Whether `groups` lists all groups with listeners. It does not until the first queries are answered, or while there
  // are too many groups. Any group may have listeners then.
  bool isComplete() const { return isComplete_; }
  size_t size() const { return members_.size(); }
  std::vector<Group> groups() const {
    std::vector<Group> all;
    for (const auto &entry : members_) all.push_back(entry.first);
    return all;
  }
  // Whether there is news to report since the last call: `isComplete` has changed, or the list of groups has changed
  // while it was complete.
  bool takeChanged() { return std::exchange(isChanged_, false); }

 private:
  static constexpr unsigned repeats = 2;
  static constexpr Micros quickAnswer = 1_s;
  static constexpr Micros slowAnswer = 10_s;
  static constexpr Micros grace = 500_ms;
  static constexpr Micros membershipInterval = repeats * queryInterval + slowAnswer;

  struct Membership {
    Micros expires = 0;
    // After a leave, the number of queries still to send that ask whether a listener remains, and the earliest time of
    // the next query.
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
