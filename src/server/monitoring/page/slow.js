/* global element, fill, literal, time, moment */
/* exported slowPart */
"use strict";

const kNewestShown = 5;
const kSlowestShown = 5;
const kWordsMax = 12;

// Returns the newest entries and the slowest of the others, so that a flood of slightly slow commands hides no very slow
// one. Both the argument and the result have the newest entry first.
function notableEntries(entries) {
  const slowest = entries.slice(kNewestShown).sort((a, b) => b.execution_us - a.execution_us).slice(0, kSlowestShown);
  return entries.filter((entry, i) => i < kNewestShown || slowest.includes(entry));
}

// A transaction is shown in full, because the node has already chosen which of its words to keep.
function commandParts(words) {
  const shown = words[0] === "MULTI" ? words : words.slice(0, kWordsMax);
  return [...shown.flatMap((word) => [literal(word), " "]), shown.length < words.length ? "…" : ""];
}

function slowRow(entry) {
  return element("tr", "",
      element("td", "muted", moment(entry.unix_seconds * 1000)),
      element("td", "number", time(entry.execution_us)),
      element("td", "number muted", time(Math.max(entry.total_us - entry.execution_us, 0))),
      element("td", "command", ...commandParts(entry.command)),
      element("td", "client", entry.client_name, " ", element("span", "muted", entry.client_address)));
}

const slowPart = {
  path: "slowlog",
  note: document.getElementById("slow-note"),
  show(entries) {
    const table = document.getElementById("slow-table");
    const rows = notableEntries(entries ?? []).map(slowRow);
    table.hidden = rows.length === 0;
    const choice = rows.length < entries?.length ? `The ${kNewestShown} newest, and the ${kSlowestShown} slowest before them.` : "";
    fill(this.note, rows.length ? choice : "None so far.");
    fill(table.tBodies[0], ...rows);
  },
};
