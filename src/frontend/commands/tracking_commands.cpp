// CLIENT TRACKING and its relatives, with the error texts of Redis.

#include "base/integer.hpp"
#include "frontend/commands/rows.hpp"
#include "frontend/core/client_ids.hpp"
#include "frontend/core/text.hpp"
#include "frontend/shared/readable_keys.hpp"

namespace holdfast::frontend {
namespace {

std::optional<Reply> parse_redirect(const LocalCall& call, std::string_view word,
                                    TrackingMode& mode) {
  if (mode.redirect != 0) {
    return Reply::error("ERR A client can only redirect to a single other client");
  }
  const auto id = parse_integer(word);
  if (!id) return not_an_integer();
  mode.redirect = static_cast<std::uint64_t>(*id);
  const bool is_here =
      !is_far_client(mode.redirect) && call.services.clients.has_client(mode.redirect);
  if (*id == 0 || is_here) return std::nullopt;
  std::string error = "ERR The client ID you want redirect to does not exist";
  if (const NodeId node = other_node_of_client(mode.redirect, call.services, call.settings)) {
    error += " at this node: it belongs to " + peer_text(node) +
             ". Open both connections at one node, or use RESP3 without REDIRECT";
  }
  return Reply::error(std::move(error));
}

// Prefixes are in `prefixes` and not in `mode`, because their order decides which error is
// reported.
std::optional<Reply> parse_options(const LocalCall& call, TrackingMode& mode,
                                   std::vector<std::string>& prefixes) {
  kv::OptionReader in(call.args.subspan(3));
  while (in.has_more()) {
    if (in.take("redirect", 1)) {
      in.fail(parse_redirect(call, in.word(), mode));
    } else if (in.take("prefix", 1)) {
      prefixes.emplace_back(in.word());
    } else if (!in.set("bcast", mode.broadcasts) && !in.set("optin", mode.opts_in) &&
               !in.set("optout", mode.opts_out) && !in.set("noloop", mode.no_loop)) {
      in.fail();
    }
  }
  return in.error;
}

// Checks whether the options fit each other and the mode that the client is in.
std::optional<Reply> refuse(const TrackingMode& old, const TrackingMode& mode, bool has_prefixes) {
  const std::string before_switching =
      " before disabling tracking for this client, and then re-enabling it with a different mode.";
  if (has_prefixes && !mode.broadcasts) {
    return Reply::error("ERR PREFIX option requires BCAST mode to be enabled");
  }
  if (old.is_on && old.broadcasts != mode.broadcasts) {
    return Reply::error("ERR You can't switch BCAST mode on/off" + before_switching);
  }
  if (mode.broadcasts && (mode.opts_in || mode.opts_out)) {
    return Reply::error("ERR OPTIN and OPTOUT are not compatible with BCAST");
  }
  if (mode.opts_in && mode.opts_out) {
    return Reply::error("ERR You can't specify both OPTIN mode and OPTOUT mode");
  }
  if ((mode.opts_in && old.opts_out) || (mode.opts_out && old.opts_in)) {
    return Reply::error("ERR You can't switch OPTIN/OPTOUT mode" + before_switching);
  }
  return std::nullopt;
}

Reply overlap(const std::string& prefix, const char* which, const std::string& other) {
  return Reply::error("ERR Prefix '" + prefix + "' overlaps with " + which + " prefix '" + other +
                      "'. Prefixes for a single client must not overlap.");
}

// Each change of a key is compared with all prefixes, and each new prefix with all others.
std::optional<Reply> refuse_many(const std::set<std::string>& old,
                                 const std::vector<std::string>& prefixes) {
  constexpr std::size_t kBytesMax = 64 << 10;
  constexpr std::size_t kOverhead = 64;  // of each prefix
  std::size_t bytes = 0;
  for (const std::string& prefix : old) bytes += kOverhead + prefix.size();
  for (const std::string& prefix : prefixes) bytes += kOverhead + prefix.size();
  if (bytes <= kBytesMax) return std::nullopt;
  return Reply::error("ERR the prefixes of a client can take at most 64 KiB, and 64 bytes each");
}

// If two prefixes overlapped, the client would be told twice about some keys.
std::optional<Reply> refuse_overlap(const std::set<std::string>& old,
                                    const std::vector<std::string>& prefixes) {
  const auto overlaps = [](const std::string& a, const std::string& b) {
    return a.starts_with(b) || b.starts_with(a);
  };
  for (std::size_t i = 0; i < prefixes.size(); ++i) {
    for (const std::string& other : old) {
      if (overlaps(prefixes[i], other)) return overlap(prefixes[i], "an existing", other);
    }
    for (std::size_t j = i + 1; j < prefixes.size(); ++j) {
      if (overlaps(prefixes[i], prefixes[j])) {
        return overlap(prefixes[i], "another provided", prefixes[j]);
      }
    }
  }
  return std::nullopt;
}

// CLIENT TRACKING ON|OFF [REDIRECT id] [PREFIX prefix …] [BCAST] [OPTIN] [OPTOUT] [NOLOOP]
Reply do_client_tracking(LocalCall& call) {
  TrackingMode& old = call.client.tracking;
  TrackingMode mode;
  mode.is_on = true;
  std::vector<std::string> prefixes;
  if (auto error = parse_options(call, mode, prefixes)) return std::move(*error);
  if (same_word(call.args[2], "off")) {
    call.services.shared.tracking.stop(call.client.id, old);
    old = {};
    return Reply::ok();
  }
  if (!same_word(call.args[2], "on")) return syntax_error();
  if (auto error = refuse(old, mode, !prefixes.empty())) return std::move(*error);
  if (mode.broadcasts) {
    if (prefixes.empty()) prefixes.emplace_back();
    if (auto error = refuse_many(old.prefixes, prefixes)) return std::move(*error);
    if (auto error = refuse_overlap(old.prefixes, prefixes)) return std::move(*error);
    mode.prefixes = old.prefixes;
    mode.prefixes.insert(prefixes.begin(), prefixes.end());
    constexpr std::size_t kPrefixBytes = 224;
    for (const std::string& prefix : mode.prefixes)
      mode.prefix_bytes += kPrefixBytes + 2 * prefix.size();
    const ReadableKeys readable(call.services.machine.users(), call.client.user);
    call.services.shared.tracking.note_key_patterns(call.client.id, readable.patterns());
  }
  old = std::move(mode);
  call.services.shared.tracking.start(call.client.id, old);
  return Reply::ok();
}

// CLIENT CACHING YES|NO
Reply do_client_caching(LocalCall& call) {
  TrackingMode& mode = call.client.tracking;
  if (!mode.is_on) {
    return Reply::error(
        "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or "
        "OPTOUT mode enabled");
  }
  const bool yes = same_word(call.args[2], "yes");
  if (!yes && !same_word(call.args[2], "no")) return syntax_error();
  if (yes && !mode.opts_in) {
    return Reply::error(
        "ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.");
  }
  if (!yes && !mode.opts_out) {
    return Reply::error(
        "ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.");
  }
  mode.caching_given = true;
  return Reply::ok();
}

// Replies 0 if tracking is on without a redirection.
Reply do_client_getredir(LocalCall& call) {
  const TrackingMode& mode = call.client.tracking;
  return mode.is_on ? number_reply(mode.redirect) : Reply::integer(-1);
}

Reply do_client_trackinginfo(LocalCall& call) {
  const TrackingMode& mode = call.client.tracking;
  std::vector<Reply> flags{Reply::bulk(mode.is_on ? "on" : "off")};
  const auto add = [&flags](bool is_set, const char* flag) {
    if (is_set) flags.push_back(Reply::bulk(flag));
  };
  add(mode.broadcasts, "bcast");
  add(mode.opts_in, "optin");
  add(mode.opts_in && mode.caching_given, "caching-yes");
  add(mode.opts_out, "optout");
  add(mode.opts_out && mode.caching_given, "caching-no");
  add(mode.no_loop, "noloop");
  add(mode.has_broken_redirect, "broken_redirect");
  return Reply::map({Reply::bulk("flags"), Reply::set(std::move(flags)), Reply::bulk("redirect"),
                     do_client_getredir(call), Reply::bulk("prefixes"),
                     Reply::array(bulk_replies(mode.prefixes))});
}

}  // namespace

// clang-format off
constexpr LocalCommand kTrackingTable[] = {
    {.spec = {.name = "client|caching", .arity = 3, .since = "6.0.0", .syntax = "YES | NO",
     .summary = "Makes the next read an exception to OPTIN or OPTOUT."}, .run = do_client_caching,
     .kind = Kind::kCaching, .at_once = AtOnce::kOfConnection, .is_at_sentinel = true},
    {.spec = {.name = "client|getredir", .arity = 2, .since = "6.0.0",
     .summary = "Tells which client gets this one's invalidations."}, .run = do_client_getredir,
     .is_at_sentinel = true},
    {.spec = {.name = "client|tracking", .arity = -3, .since = "6.0.0",
     .syntax = "<ON | OFF> [REDIRECT client-id] [PREFIX prefix ...] [BCAST] [OPTIN] [OPTOUT] "
         "[NOLOOP]", .summary = "Asks for a message when a key in the client's own cache changes."},
     .run = do_client_tracking, .changes_tracking = true, .is_at_sentinel = true},
    {.spec = {.name = "client|trackinginfo", .arity = 2, .since = "6.2.0",
     .summary = "Shows the options of CLIENT TRACKING that are in effect."},
     .run = do_client_trackinginfo, .is_at_sentinel = true},
};
// clang-format on
constexpr LocalRows kTrackingRows{group::kConnection, kTrackingTable};

}  // namespace holdfast::frontend
