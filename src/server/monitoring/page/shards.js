/* global element, fill, count, keysText, size */
/* exported showShards, shardNote, dataText */
"use strict";

function shardTag(shard, row) {
  if (shard.state === "down") return element("span", "tag critical", row.nodes ? "down" : "not added");
  if (row.lost_slots) return element("span", "tag critical", "lost slots");
  return element("span", shard.state === "ok" ? "tag" : "tag warning", shard.state);
}

function shardRow(row, own, status) {
  const shard = status.shards.find((one) => one.shard === row.shard);
  if (!shard) return "";
  const whileUp = (text, wide = "wide") => element("td", `number ${wide}`, shard.state === "down" ? "–" : text);
  return element("tr", "",
      element("td", "", String(row.shard), row.shard === own ? element("span", "muted", " · here") : ""),
      element("td", "", shardTag(shard, row)),
      element("td", "number", `${shard.nodes.filter((node) => node.up).length} of ${shard.nodes.length}`),
      whileUp(String(shard.spare_voters), ""),
      element("td", "number wide", count(row.slots)),
      whileUp(count(shard.keys || row.keys)),
      whileUp(size(shard.data_bytes), ""),
      element("td", "client wide", row.address));
}

// Shows the summary of the first shard that is down or has a critical problem, or else that of this node's shard. It is
// left out if the store's summary already quotes it.
function shardNote(facts, status) {
  const troubled = status.problems.find((problem) => problem.shard && problem.severity === "critical");
  const shard = status.shards.find((one) => one.state === "down") ??
      status.shards.find((one) => one.shard === (troubled ?? facts).shard);
  if (!shard || status.summary.includes(shard.summary.slice(1, -1))) return "";
  return element("small", "", ` Shard ${shard.shard}: ${shard.summary}`);
}

// Describes the number and size of the keys in the whole store.
function dataText(facts, status) {
  const amount = (keys, bytes) => `${keysText(keys)}, ${size(bytes)}`;
  if (status.shards.length === 0) return amount(facts.keys, facts.data_bytes + facts.cold_bytes);
  const up = status.shards.filter((shard) => shard.state !== "down");
  const sum = (part) => up.reduce((total, shard) => total + part(shard), 0);
  const all = status.shards.length;
  const total = amount(sum((shard) => shard.keys), sum((shard) => shard.data_bytes));
  return `${total} in ${up.length < all ? `${up.length} of ` : ""}${all} shards`;
}

// `facts` are those of the node that serves the page.
function showShards(facts, status) {
  const section = document.getElementById("shards");
  section.hidden = status.shards.length === 0;
  fill(section.querySelector("tbody"), ...facts.shards.map((row) => shardRow(row, facts.shard, status)));
  for (const label of document.querySelectorAll(".of-shard")) fill(label, facts.shard ? `of shard ${facts.shard}` : "");
}
