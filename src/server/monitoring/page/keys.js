/* global element, fill, literal, count, size, time, bar */
/* exported keysPart */
"use strict";

const databaseTag = (database) => database ? element("span", "tag", `db ${database}`) : "";
const wordsCell = (text, database) => element("td", "name muted", databaseTag(database), text);
const numberCell = (text, className = "") => element("td", `number ${className}`, text);

// Makes the table cell for a key name. It shows up to three lines, and its tooltip has the whole name.
function nameCell(name, database) {
  const lines = element("div", "", databaseTag(database), literal(name));
  lines.title = lines.lastChild.textContent;
  return element("td", "name", lines);
}

// Makes a table row for each key prefix. If the node has scanned only some keys so far, the numbers are extrapolated.
function prefixRows(report) {
  const isWhole = report.share === 1;
  const scaled = (number, format) => isWhole ? format(number) : `≈ ${format(Number((number / report.share).toPrecision(2)))}`;
  const total = report.prefixes.reduce((sum, prefix) => sum + prefix.bytes, report.other_bytes);
  const row = (name, {keys, bytes}, className = "") => element("tr", className, name,
      numberCell(scaled(keys, (number) => count(Math.round(number)))), numberCell(scaled(bytes, size)),
      element("td", "share", bar(bytes / total)));
  const rows = report.prefixes.flatMap((prefix) => [
    row(prefix.prefix ? nameCell(prefix.prefix, prefix.database) : wordsCell("without a prefix", prefix.database), prefix),
    ...(prefix.parts ?? []).map((part) => row(nameCell(part.prefix), part, "part"))]);
  const others = {keys: report.other_keys, bytes: report.other_bytes};
  return others.keys ? [...rows, row(wordsCell("other prefixes"), others)] : rows;
}

function streamRows(stream) {
  const groups = stream.groups ?? [];
  const more = (stream.group_count ?? 0) - groups.length;
  const blanks = (cells) => Array.from({length: cells}, () => element("td"));
  return [
    element("tr", "", nameCell(stream.key, stream.database), numberCell(count(stream.length)),
        stream.cold ? numberCell("cold", "muted") : element("td"), ...blanks(2)),
    ...groups.map((group) => element("tr", "part", nameCell(group.name), ...blanks(1),
        numberCell(count(group.lag)), numberCell(count(group.pending)),
        numberCell(count(group.consumers), "wide"))),
    ...more ? [element("tr", "part", wordsCell(`and ${count(more)} more`), ...blanks(4))] : []];
}

const kKeyTables = {
  prefixes: prefixRows,
  largest: (report) => report.largest.map((key) => element("tr", "", nameCell(key.key, key.database),
      element("td", "muted", key.type), numberCell(size(key.bytes)))),
  lists: (report) => report.lists.map((list) => element("tr", "", nameCell(list.key, list.database),
      numberCell(count(list.length)), numberCell(size(list.bytes)))),
  streams: (report) => report.streams.flatMap(streamRows),
};

function surveyText(report) {
  const limit = (report.restricted ? " Keys that this user may not see are left out." : "") +
      (report.streams.some((stream) => stream.cold) ? " The groups of cold streams are on the disk, and are not read." : "");
  if (report.share < 1) {
    return `The node has looked at ${Math.floor(report.share * 100)} % of its keys so far, so larger ones may be missing.${limit}`;
  }
  if (!report.prefixes.length) return report.restricted ? "There are none that this user may see." : "There are none.";
  return `Counted in the last ${time(Math.max(report.age_ms, 1000) * 1000)}.${limit}`;
}

const keysPart = {
  path: "keys",
  note: document.getElementById("keys-note"),
  show(report) {
    if (report) fill(this.note, surveyText(report));
    for (const [id, rowsOf] of Object.entries(kKeyTables)) {
      const table = document.getElementById(id);
      const rows = report ? rowsOf(report) : [];
      table.hidden = rows.length === 0;
      fill(table.tBodies[0], ...rows);
    }
  },
};
