/* global element, fill, count, size */
/* exported showShards */
"use strict";

function shardRow(shard, own) {
  const state = shard.up ? "up" : shard.nodes ? "down" : "not added";
  const whileUp = (text) => element("td", "number", shard.up ? text : "–");
  return element("tr", "",
      element("td", "", `Shard ${shard.shard}`, shard.shard === own ? element("span", "muted", " · this one") : ""),
      element("td", "", element("span", shard.up ? "tag" : "tag critical", state)),
      element("td", "number", `${shard.nodes_up} of ${shard.nodes}`),
      element("td", "number", count(shard.slots)),
      whileUp(count(shard.keys)),
      whileUp(size(shard.memory_used_bytes)),
      element("td", "client", shard.address));
}

// `facts` are those of the node that serves the page.
function showShards(facts) {
  const section = document.getElementById("shards");
  const shards = facts.shards ?? [];
  section.hidden = shards.length === 0;
  fill(section.querySelector("tbody"), ...shards.map((shard) => shardRow(shard, facts.shard)));
}
