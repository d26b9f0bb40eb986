/* global element, count, keysText, size, time */
/* exported memberCard, bar */
"use strict";

function bar(share) {
  const used = element("div");
  used.style.width = `${Math.round(Math.min(share, 1) * 100)}%`;
  return element("div", "bar", used);
}

function lagText(facts, isTooSmall) {
  if (facts.cold_halted_at) return `halted at entry ${count(facts.cold_halted_at)}`;
  if (facts.cooling_stalled) return "stopped by its disk";
  if (isTooSmall) return "too small to join";
  if (facts.snapshot_total_bytes) {
    return `snapshot, ${size(facts.snapshot_received_bytes)} of ${size(facts.snapshot_total_bytes)}`;
  }
  if (!facts.has_majority) return "unknown";
  if (facts.caught_up && facts.rebuilds_indexes) return `rebuilding indexes, ${facts.index_percent} %`;
  if (!facts.lag_entries) return facts.caught_up ? "none" : "catching up";
  const entries = `${count(facts.lag_entries)} ${facts.lag_entries === 1 ? "entry" : "entries"}`;
  return facts.behind_ms < 1000 ? entries : `${entries}, ${time(facts.behind_ms * 1000)}`;
}

function diskParts(facts) {
  if (facts.lost_files) return ["files are gone"];
  if (!facts.disk_size_bytes) return [facts.disk_full ? "full" : "size unknown"];
  const free = `${size(facts.disk_free_bytes)} free of ${size(facts.disk_size_bytes)}`;
  return [facts.disk_full ? `full, ${free}` : free, bar(1 - facts.disk_free_bytes / facts.disk_size_bytes)];
}

// Returns the limit that the used memory stays below. Without a memory-limit, that is maxmemory, unless data tiering or
// an eviction policy makes maxmemory count only a part of the memory.
function memoryLimit(facts) {
  if (facts.memory_limit_bytes > facts.memory_max_bytes) return facts.memory_limit_bytes;
  const countsAll = !facts.data_tiering && !facts.has_eviction_policy;
  return facts.memory_default_limit_bytes || (countsAll && facts.memory_max_bytes) || facts.memory_machine_bytes;
}

function roomParts({used_bytes: used, limit_bytes: limit, full}) {
  if (!limit) return ["no limit"];
  return full ? [`full, at ${size(limit)}`, bar(1)] : [`${size(Math.max(limit - used, 0))} left of ${size(limit)}`, bar(used / limit)];
}

function memoryRows(facts, row) {
  const [used, limit, room] = [facts.memory_used_bytes, memoryLimit(facts), facts.room_in_memory];
  const parts = limit ? [`${size(used)} of ${size(limit)}`, bar(used / limit)] : [size(used)];
  if (!room.limit_bytes || room.limit_bytes === limit) return row("Memory", ["memory"], ...parts);
  return [...row("Memory", [], ...parts), ...row("Room in memory", ["memory", "large_collections"], ...roomParts(room))];
}

function coldReadText(facts) {
  if (!facts.cold_reads_per_minute) return "none for a minute";
  const share = facts.cold_reads_per_mille ? `${facts.cold_reads_per_mille / 10} %` : "below 0.1 %";
  return `${share}, ${time(facts.cold_read_us)} each`;
}

// A member with less room than the cluster's limit shows its own.
function diskRoomParts(facts) {
  const limits = [facts.room_on_disk.limit_bytes, facts.shared_disk_room_bytes].filter(Boolean);
  return roomParts({...facts.room_on_disk, limit_bytes: limits.length ? Math.min(...limits) : 0});
}

function damageRow(facts, row) {
  return facts.cold_damaged_keys ? row("Damaged", ["cold_damage"], keysText(facts.cold_damaged_keys)) : [];
}

function tieringRows(facts, row) {
  return [
    ...row("Room on disk", ["disk_room", "no_room"], ...diskRoomParts(facts)),
    ...row("Values", ["cooling"], `${size(facts.hot_bytes)} hot, ${size(facts.cold_bytes)} cold`),
    ...row("Cold reads", ["working_set", "cold_reads_slow"], coldReadText(facts))];
}

// Only declared caches have a budget. The keys that maxmemory-policy may evict count as free in the rows of the room.
function cacheRows(facts, row) {
  const [bytes, budget] = [facts.cache_bytes, facts.cache_budget_bytes];
  const mayEvict = budget || facts.memory_evictable_bytes || facts.evicted_keys;
  return [
    ...budget ? row("Caches", [], `${size(bytes)} of ${size(budget)}`, bar(bytes / budget)) : [],
    ...facts.memory_evictable_bytes ? row("Evictable", [], size(facts.memory_evictable_bytes)) : [],
    ...mayEvict ? row("Evicted", [], keysText(facts.evicted_keys)) : []];
}

function indexParts(facts) {
  if (facts.index_without_memory) return [`no memory for ${facts.index_without_memory}`];
  if (facts.index_percent < 100) return [`building, ${facts.index_percent} %`, bar(facts.index_percent / 100)];
  const failed = facts.index_failures ? `; ${count(facts.index_failures)} not indexed` : "";
  return [`${count(facts.indexes)}, with ${count(facts.index_documents)} documents in ${size(facts.index_bytes)}${failed}`];
}

function syncText(facts) {
  if (facts.syncing_ms >= 1000) return `running for ${time(facts.syncing_ms * 1000)}`;
  return facts.sync_us ? time(facts.sync_us) : "idle";
}

// `severity(checks)` returns the severity of the member's worst problem among the named checks.
function factList(facts, severity, isTooSmall) {
  const row = (name, checks, ...parts) => [element("dt", "", name), element("dd", severity(checks), ...parts)];
  const left = facts.certificate_left_seconds;
  const ahead = facts.clock_ahead_ms;
  return element("dl", "",
      ...row("Lag", ["behind", "cut_off", "snapshot_failed"], lagText(facts, isTooSmall)),
      ...row("Disk", ["lost_files", "disk_full", "disk_low"], ...diskParts(facts)),
      ...memoryRows(facts, row),
      ...facts.data_tiering ? tieringRows(facts, row) : [],
      ...damageRow(facts, row),
      ...cacheRows(facts, row),
      ...facts.indexes ? row("Indexes", ["index_memory", "index_backlog"], ...indexParts(facts)) : [],
      ...row("Sync", ["disk_slow"], syncText(facts)),
      ...row("Clients", ["clients"], count(facts.clients)),
      ...row("Running for", [], facts.uptime_seconds ? time(facts.uptime_seconds * 1e6) : "0 s"),
      ...facts.certificate ? row("Certificate", ["certificate"], left > 0 ? `${time(left * 1e6)} left` : "ended") : [],
      ...severity(["clock"]) ? row("Clock", ["clock"], `${time(Math.abs(ahead) * 1000)} ${ahead > 0 ? "ahead" : "behind"}`) : []);
}

function roleTag(member) {
  if (!member.up) return element("span", "tag critical", member.connected ? "frozen" : "down");
  const facts = member.facts;
  if (facts?.stopping) return element("span", "tag warning", "stopping");
  if (facts && !facts.has_majority) return element("span", "tag critical", "no majority");
  const role = facts?.role ?? "up";
  return element("span", role === "leader" ? "tag leader" : "tag", role);
}

function silenceText(member) {
  if (member.up) return "No report yet";
  return member.silent_ms ? `Last heard ${time(member.silent_ms * 1000)} ago` : "Not heard yet";
}

function memberCard(member, status) {
  const own = status.problems.filter((problem) => problem.node === member.id);
  // These checks concern the data, which is the same at all members.
  const shared = status.problems.filter((problem) => ["disk_room", "large_collections"].includes(problem.check) &&
      (problem.shard ?? 0) === member.facts?.shard);
  const isTooSmall = status.members.some((other) => other.facts?.unfit_learners?.[member.id]);
  const severity = (checks) => [...own, ...shared].find((problem) => checks.includes(problem.check))?.severity ?? "";
  const card = element("li", `member ${own[0]?.severity ?? ""} ${member.up ? "" : "absent"}`,
      element("h3", "", `Node ${member.id}`, roleTag(member), member.voter ? "" : element("span", "tag", "learner")),
      element("p", "address", member.address, member.id === status.seen_by ? " · this node" : ""),
      member.facts ? factList(member.facts, severity, isTooSmall) : element("p", "silence", silenceText(member)));
  card.id = `node-${member.id}`;
  return card;
}
