/* global element, fill, literal, time */
/* exported slowPart */
"use strict";

const kRowsMax = 10;
const kWordsMax = 12;

function slowRow(entry) {
  const words = entry.command.slice(0, kWordsMax).flatMap((word) => [literal(word), " "]);
  return element("tr", "",
      element("td", "muted", new Date(entry.unix_seconds * 1000).toLocaleTimeString()),
      element("td", "number", time(entry.execution_us)),
      element("td", "number muted", time(Math.max(entry.total_us - entry.execution_us, 0))),
      element("td", "command", ...words, entry.command.length > kWordsMax ? "…" : ""),
      element("td", "client", entry.client_name, " ", element("span", "muted", entry.client_address)));
}

const slowPart = {
  path: "slowlog",
  note: document.getElementById("slow-note"),
  show(entries) {
    const table = document.getElementById("slow-table");
    const rows = (entries ?? []).slice(0, kRowsMax).map(slowRow);
    table.hidden = rows.length === 0;
    fill(this.note, rows.length ? "" : "None so far.");
    fill(table.tBodies[0], ...rows);
  },
};
