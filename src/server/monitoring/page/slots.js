/* global element, fill, count, size, time */
/* exported showSlots */
"use strict";

const kSlotCount = 16384;

// Reads a text such as "7,10-99".
function slotRanges(text) {
  return (text ? text.split(",") : []).map((range) => {
    const [first, last = first] = range.split("-").map(Number);
    return {first, last};
  });
}

function slotMark({first, last}, kind) {
  const mark = element("i", kind);
  mark.style.left = `${100 * first / kSlotCount}%`;
  mark.style.width = `${100 * (last - first + 1) / kSlotCount}%`;
  mark.title = `${kind}: ${first === last ? `slot ${first}` : `slots ${first} to ${last}`}`;
  return mark;
}

function slotLane(shard, owned, coming, isDown) {
  const lane = element("div", "lane", ...slotRanges(owned).map((range) => slotMark(range, isDown ? "down" : "owned")),
      ...slotRanges(coming).map((range) => slotMark(range, "coming")));
  lane.setAttribute("role", "img");
  lane.setAttribute("aria-label", `${isDown ? "is down, and " : ""}owns ${owned || "no slots"}${coming ? `, and is to get ${coming}` : ""}`);
  return element("li", "", element("span", "", `Shard ${shard}`, isDown ? element("b", "", " down") : ""), lane);
}

function movesText(facts) {
  if (!facts.moving_slots) return "";
  const parts = [facts.moving_slots === 1 ? "One slot is moving" : `${count(facts.moving_slots)} slots are moving`];
  if (facts.move_remaining_bytes) parts.push(`${size(facts.move_remaining_bytes)} left`);
  if (facts.shards.some((shard) => shard.move_trouble)) parts.push("stuck");
  else if (facts.move_remaining_seconds) parts.push(`about ${time(facts.move_remaining_seconds * 1e6)} to go`);
  return `${parts.join(" · ")} · hatched: still to come`;
}

// Draws a bar for each shard, which marks the slots that the shard owns and those that are moving to it.
function showSlots(facts, status) {
  const section = document.getElementById("slots");
  const owners = Object.entries(facts.slots_owned);
  section.hidden = owners.length === 0;
  fill(section.querySelector("p"), movesText(facts));
  const isDown = (shard) => status.shards.some((one) => String(one.shard) === shard && one.state === "down");
  fill(section.querySelector("ul"),
      ...owners.map(([shard, owned]) => slotLane(shard, owned, facts.slots_coming[shard], isDown(shard))));
}
