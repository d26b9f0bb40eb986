#include "explore/script.hpp"

#include "explore/message_text.hpp"

namespace holdfast::explore {

namespace {

using Kind = Input::Kind;

std::string text(std::uint64_t number) {
  return std::to_string(number);
}
template <class Tag>
std::string text(Strong<Tag> number) {
  return std::to_string(number.value());
}

std::string text(const raft::Envelope& envelope) {
  return text(envelope.from) + "->" + text(envelope.to) + " " + to_text(envelope.message);
}

std::string node_ids(const raft::Membership& membership) {
  std::string ids;
  for (const raft::Member& member : membership.members)
    ids += " " + text(member.id) + (member.votes ? "" : "l");
  return ids;
}

std::string terms(std::span<const raft::Entry> entries) {
  std::string terms;
  for (const raft::Entry& entry : entries) terms += (terms.empty() ? "" : ",") + text(entry.term);
  return terms.empty() ? "-" : terms;
}

std::string terms(const raft::Log& log) {
  return terms(log.from(log.first_index()));
}

// Returns a text such as "1,2-,3+,4l": node 1 is a voter, 2 ceases to be one, 3 becomes one, and 4
// is a learner.
std::string members_text(const raft::Membership& membership) {
  std::string list;
  for (const raft::Member& member : membership.members) {
    list += (list.empty() ? "" : ",") + text(member.id);
    if (member.votes != member.voted) list += member.votes ? "+" : "-";
    if (!member.votes && !member.voted) list += "l";
  }
  return list.empty() ? "-" : list;
}

// Replays a counterexample and writes down each step, with what can be observed after it.
class Writer {
 public:
  Writer(const Counterexample& counterexample, const Model& model)
      : counterexample_(counterexample), universe_(model.universe()), bounds_(model.bounds()) {
    for (std::uint64_t id = 1; id <= bounds_.nodes; ++id) {
      nodes_.push_back(first_start(NodeId(id), bounds_));
    }
  }

  std::string write() {
    line("# Found by holdfast-lab explore. At the end this property does not hold:");
    line("#   " + counterexample_.property);
    line("cluster " + text(bounds_.nodes) + " timeless tail=0 entries=" + text(bounds_.entries) +
         (bounds_.voters < bounds_.nodes ? " voters=" + text(bounds_.voters) : ""));
    for (const Node& node : nodes_) {
      if (bounds_.writes > 0) line("disk " + text(node.core.id()) + " slow");
    }
    for (const Step& step : counterexample_.steps) take(step);
    if (!failed_)
      for (const Node& node : nodes_) write_state(node);
    return std::move(script_);
  }

 private:
  void line(const std::string& text) { script_ += text + "\n"; }

  void take(const Step& step) {
    Node& node = nodes_[step.node];
    const Operand operand = universe_.operand(step.input);
    Outcome outcome = take_turn(node, step.input, operand, bounds_);
    if (!outcome.violation.empty()) write_state(node);
    write_input(node, step, operand.message);
    const std::string id = text(node.core.id());
    if (bounds_.writes > 0) {
      for (std::size_t i = 0; i < outcome.forced_writes; ++i) line("disk " + id + " one");
    }
    for (const raft::ReadGranted& read : outcome.reads_granted) {
      line("expect " + id + " read" + text(read.read_id) + "=" + text(read.index));
    }
    if (!outcome.violation.empty()) return write_failure(outcome);
    const raft::Core& core = outcome.node.core;
    if (core.is_leader() && !node.core.is_leader()) {
      line("expect " + id + " role=leader term=" + text(core.term()));
    }
    if (core.commit_index() > node.core.commit_index()) {
      line("expect " + id + " commit=" + text(core.commit_index()) + " log=" + terms(core.log()));
    }
    node = std::move(outcome.node);
  }

  void write_input(const Node& node, const Step& step, const raft::Envelope* message) {
    const std::string id = text(node.core.id());
    switch (step.input.kind) {
      case Kind::kDeliver:
        if (step.duplicate) line("copy " + text(*message));
        return line("deliver-one " + text(*message));
      case Kind::kFinishWrite:
        return line("disk " + id + " one");
      case Kind::kTimeout:
        return write_timeout(node, id);
      case Kind::kPropose:
        return line("propose " + id + " x");
      case Kind::kRead:
        return line("read " + id + " " + text(node.read_ids + 1));
      case Kind::kTransfer:
        return line("transfer " + id + " " + text(step.input.argument));
      case Kind::kCrash:
        return write_crash(node, Crash::of(step.input.argument), id);
      case Kind::kChange:
        return line("members " + id + node_ids(members_of(step.input.argument, bounds_)));
      case Kind::kSnapshot:
        return line("snapshot " + id + " " + text(step.input.argument));
      case Kind::kReceive:
        return;  // not visible before the snapshot is installed
      case Kind::kInstall:
        return line("install " + id + " " + text(node.received->from) + " " +
                    text(node.received->meta.last.index));
      case Kind::kCopyDisk:
        return line("copy-disk " + id);
      case Kind::kPutBack:
        return line("put-back " + id);
    }
  }

  void write_crash(const Node& node, Crash crash, const std::string& id) {
    for (; crash.finished > 0; --crash.finished) line("disk " + id + " one");
    if (crash.has_received) {
      line("receive " + id + " " + text(node.received->from) + " " +
           text(node.received->meta.last.index));
    }
    line("crash " + id);
    line("restart " + id);
  }

  void write_timeout(const Node& node, const std::string& id) {
    line("timeout " + id);
    if (bounds_.pre_votes || node.core.is_leader() || node.core.is_suspect()) return;
    raft::Core core = node.core;
    core.tick(kNow);
    for (std::uint64_t peer = 1; core.is_pre_candidate(); ++peer) {
      if (NodeId(peer) == core.id()) continue;
      const raft::VoteResponse granted{.term = core.term().next(), .pre = true, .granted = true};
      const raft::Envelope envelope{NodeId(peer), core.id(), granted};
      core.receive(kNow, envelope);
      line("inject " + text(envelope));
    }
  }

  void write_failure(const Outcome& outcome) {
    failed_ = true;
    const Node& node = outcome.node;
    if (outcome.check_failed) return line("# At this point a CHECK fails.");
    if (outcome.promise) line("wire " + text(*outcome.promise));
    if (node.core.fault()) line("expect " + text(node.core.id()) + " fault=yes");
    write_state(node);
  }

  void write_state(const Node& node) {
    const raft::Core& core = node.core;
    line("expect " + text(core.id()) + " term=" + text(core.term()) +
         " vote=" + text(core.voted_for()) + " commit=" + text(core.commit_index()) +
         " log=" + terms(core.log()) + " disk_term=" + text(node.disk.hard_state.term) +
         " disk_vote=" + text(node.disk.hard_state.voted_for) +
         " disk_log=" + terms(node.disk.entries));
    if (bounds_.changes > 0) {
      line("expect " + text(core.id()) + " members=" + members_text(core.membership()));
    }
    if (bounds_.snapshots > 0) {
      const raft::Position last = node.disk.snapshot.last;
      line("expect " + text(core.id()) + " base=" + text(core.log().base().index) +
           " snapshot=" + text(last.index) + "@" + text(last.term));
    }
  }

  const Counterexample& counterexample_;
  const Universe& universe_;
  const Bounds& bounds_;
  std::vector<Node> nodes_;
  std::string script_;
  bool failed_ = false;
};

}  // namespace

std::string script_of(const Counterexample& counterexample, const Model& model) {
  return Writer(counterexample, model).write();
}

}  // namespace holdfast::explore
