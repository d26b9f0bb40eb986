#include "tools/backup/log_printer.hpp"

#include <fmt/format.h>

#include <boost/json.hpp>

#include "base/escape.hpp"
#include "base/overload.hpp"
#include "kv/acl/users.hpp"
#include "kv/request/transaction.hpp"

namespace holdfast::tools {

namespace {

constexpr std::size_t kArgumentShown = 64;

std::string text_of(const raft::HardState& state) {
  std::string text = fmt::format("term {}, vote for ", state.term.value());
  text += state.voted_for ? std::to_string(state.voted_for.value()) : "nobody";
  const auto [index, term] = state.votes_from;
  if (index)
    text += fmt::format(", votes only for logs that reach entry {} of term {}", index.value(),
                        term.value());
  return text;
}

// Describes the content of an entry, as text for people and as JSON.
struct Content {
  std::string text;
  boost::json::object json;
};

std::string printable_name(const kv::Sender& sender) {
  return with_escapes(sender.name, "\"\\");
}

// Returns the user who sent `call`. Returns nothing for a node's own command, and for a batch that
// was written before the log had users.
std::optional<std::string> user_of(const kv::CommandBatch& batch, const kv::Call& call) {
  if (call.sender) return printable_name(*call.sender);
  const bool names_users = batch.memory.has_value();
  if (!names_users || call.row == nullptr) return std::nullopt;
  // Internal commands begin with '|'. Those that stand for a client's command need its permission.
  const bool is_from_client = !call.row->name.starts_with('|') ||
                              call.has(kv::flag::kTransaction) || call.row->checked_as != nullptr;
  return is_from_client ? std::optional<std::string>(kv::kDefaultUser) : std::nullopt;
}

void add_commands(const kv::CommandBatch& batch, Content& content, boost::json::array& commands) {
  Reader in(batch.commands);
  std::vector<std::string_view> args;
  for (std::uint32_t i = 0; i < batch.count; ++i) {
    kv::get_command(in, args);
    if (!in.ok()) return;
    const kv::Call placed = kv::parse_logged_call(args);
    content.text +=
        fmt::format("\n           {}:", origin_text(batch.source, batch.first_seq + i, placed));
    if (placed.database != 0) content.text += fmt::format(" database {}:", placed.database);
    boost::json::array words;
    for (const std::string_view arg : kv::without_passwords(placed.outer(), placed.words)) {
      content.text += fmt::format(" \"{}\"", readable(arg));
      words.emplace_back(readable(arg));
    }
    commands.emplace_back(boost::json::object{{"source", batch.source.value()},
                                              {"epoch", batch.epoch.value()},
                                              {"seq", batch.first_seq + i},
                                              {"database", placed.database},
                                              {"args", std::move(words)}});
    if (const auto user = user_of(batch, placed)) commands.back().as_object()["user"] = *user;
  }
}

void add_victims(const kv::Evict& batch, Content& content, boost::json::array& commands) {
  for (Reader in(batch.victims); !in.at_end();) {
    const kv::Victim victim = kv::get_victim(in);
    content.text += fmt::format("\n           evict from database {}: \"{}\" of revision {}",
                                victim.database, readable(victim.key), victim.revision);
    commands.emplace_back(boost::json::object{{"evicts", readable(victim.key)},
                                              {"database", victim.database},
                                              {"revision", victim.revision}});
  }
}

Content describe_batch(std::string_view payload) {
  Content content;
  Reader in(payload);
  const auto time = kv::get_entry_header(in);
  if (!time) return {"not a batch of commands", {}};
  content.text = fmt::format("cluster time {} ms", time->cluster_ms);
  content.json["cluster_time_ms"] = time->cluster_ms;
  boost::json::array commands;
  while (in.ok() && in.remaining() > 0) {
    const auto batch = kv::get_batch(in);
    if (!batch) {
      content.text += "\n           a batch that this version of Holdfast can't decode";
      break;
    }
    std::visit(
        Overload{[&](const kv::CommandBatch& s) { add_commands(s, content, commands); },
                 [&](const kv::OpenEpoch& open) {
                   content.text +=
                       fmt::format("\n           node {} opens an epoch", open.source.value());
                   commands.push_back({{"source", open.source.value()}, {"opens_epoch", true}});
                 },
                 [&](const kv::RaiseRules& raise) {
                   content.text +=
                       fmt::format("\n           the rules become version {}", raise.version);
                   commands.push_back(boost::json::object{{"raises_rules_to", raise.version}});
                 },
                 [&](const kv::Evict& evict) { add_victims(evict, content, commands); },
                 [&](const kv::Renumber&) {
                   content.text += "\n           the numbers go on above those before the restore";
                   commands.push_back(boost::json::object{{"renumbers", true}});
                 },
                 [&](const kv::SetClockOffset& set) {
                   content.text += fmt::format(
                       "\n           the cluster time is {} ms ahead of Unix time", set.offset_ms);
                   commands.push_back(boost::json::object{{"clock_offset_ms", set.offset_ms}});
                 }},
        *batch);
  }
  content.json["commands"] = std::move(commands);
  return content;
}

Content describe_membership(std::string_view payload) {
  const auto membership = raft::decode_membership(payload);
  const std::string text = membership ? raft::to_string(*membership) : "(can't be decoded)";
  return {"membership " + text, {{"type", "membership"}, {"members", text}}};
}

Content describe(const raft::Entry& entry) {
  switch (entry.kind) {
    case raft::EntryKind::kNoop:
      return {"no-op", {{"type", "noop"}}};
    case raft::EntryKind::kCommand:
      break;
    case raft::EntryKind::kMembership:
      return describe_membership(entry.payload.view());
  }
  Content content = describe_batch(entry.payload.view());
  content.json["type"] = "entry";
  return content;
}

}  // namespace

std::string readable(std::string_view bytes) {
  std::string text = with_escapes(bytes.substr(0, kArgumentShown), "\"\\");
  if (bytes.size() > kArgumentShown) text += fmt::format("… ({} bytes)", bytes.size());
  return text;
}

std::string origin_text(NodeId source, std::uint64_t seq, const kv::Call& call) {
  return fmt::format("node {} #{}{}", source.value(), seq,
                     call.sender ? ", user " + printable_name(*call.sender) : "");
}

std::string entry_as_json(Index index, const raft::Entry& entry, ShardId shard,
                          const std::string& name, std::uint64_t unix_ms) {
  boost::json::object json = describe(entry).json;
  if (unix_ms != 0 && json.contains("cluster_time_ms")) json["cluster_time_ms"] = unix_ms;
  if (shard) {
    json["shard"] = shard.value();
    json["entry"] = name;
  }
  json["index"] = index.value();
  json["term"] = entry.term.value();
  return boost::json::serialize(json);
}

void LogPrinter::segment(const std::string& path, const storage::SegmentHeader& header) {
  path_ = path;
  if (options_.selects) return;
  if (options_.json) {
    out_(boost::json::serialize(boost::json::object{{"file", path},
                                                    {"type", "segment"},
                                                    {"directory", header.identity.directory},
                                                    {"node", header.identity.node.value()},
                                                    {"sequence", header.sequence},
                                                    {"bytes", header.file_bytes},
                                                    {"next_index", header.start.next.value()}}) +
         "\n");
    return;
  }
  out_(fmt::format(
      "{}\n  node {}, data folder {}, segment {}, {} bytes; the log continues at entry {}\n", path,
      header.identity.node.value(), header.identity.directory, header.sequence, header.file_bytes,
      header.start.next.value()));
}

void LogPrinter::record(storage::ScannedRecord record) {
  const auto print = [&](const std::string& text, boost::json::object json) {
    if (options_.selects) return;
    if (options_.json) {
      json["file"] = path_;
      json["offset"] = record.offset;
      out_(boost::json::serialize(json) + "\n");
    } else {
      out_(fmt::format("  {:>8} {}\n", record.offset, text));
    }
  };
  std::visit(Overload{[&](const raft::HardState& state) {
                        print(text_of(state), {{"type", "hard_state"},
                                               {"term", state.term.value()},
                                               {"voted_for", state.voted_for.value()},
                                               {"votes_from", state.votes_from.index.value()}});
                      },
                      [&](const storage::EntriesRecord& entries) {
                        for (std::size_t i = 0; i < entries.entries.size(); ++i) {
                          entry(record.offset, entries.first.plus(i), entries.entries[i]);
                        }
                      },
                      [&](const storage::ResetRecord& reset) {
                        print(fmt::format("log replaced by a snapshot up to entry {} of term {}",
                                          reset.last.index.value(), reset.last.term.value()),
                              {{"type", "reset"},
                               {"index", reset.last.index.value()},
                               {"term", reset.last.term.value()}});
                      },
                      [&](const storage::MarkRecord&) {
                        print("everything before this record is durable", {{"type", "mark"}});
                      },
                      [&](const storage::SealRecord&) {
                        print("end of segment", {{"type", "seal"}});
                      }},
             record.content);
}

void LogPrinter::entry(std::uint64_t offset, Index index, const raft::Entry& entry) {
  if (options_.limit == 0 || (options_.selects && !options_.selects(index, entry))) return;
  if (index < options_.from) return;
  --options_.limit;
  Content content = describe(entry);
  if (options_.json) {
    content.json["file"] = path_;
    content.json["offset"] = offset;
    content.json["index"] = index.value();
    content.json["term"] = entry.term.value();
    out_(boost::json::serialize(content.json) + "\n");
  } else {
    out_(fmt::format("  {:>8} entry {}, term {}: {}\n", offset, index.value(), entry.term.value(),
                     content.text));
  }
}

}  // namespace holdfast::tools
