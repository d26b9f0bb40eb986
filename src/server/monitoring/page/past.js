/* global element, fill, count, time */
/* exported Events, backupParts, moment */
"use strict";

const kEventsShown = 6;

// Formats a time, and includes the date unless it is today.
function moment(unixMs) {
  const date = new Date(unixMs);
  return date.toDateString() === new Date().toDateString() ? date.toLocaleTimeString() : date.toLocaleString();
}

// Lists the node's events, the newest first.
class Events {
  constructor() {
    Object.assign(this, {events: [], showsAll: false});
    this.list = document.getElementById("events");
    this.button = document.getElementById("more-events");
    this.button.addEventListener("click", () => {
      this.showsAll = !this.showsAll;
      this.show(this.events);
    });
  }

  show(events) {
    this.events = events;
    fill(this.list, ...events.slice(0, this.showsAll ? Infinity : kEventsShown).map((event) => element("li", "",
        element("span", "muted", moment(event.unix_ms)),
        element("span", event.fault ? "tag critical" : "tag", event.kind), element("span", "", event.text))));
    this.button.hidden = events.length <= kEventsShown;
    fill(this.button, this.showsAll ? "Show fewer" : `Show all ${events.length}`);
  }
}

// Members learn of a backup or an archive at different times, so this shows the newest that any member reports.
function backupParts(status) {
  const newest = (name) => status.members.map((member) => member.facts).filter((facts) => facts?.[name])
      .sort((a, b) => b[name] - a[name])[0];
  const span = (seconds) => time(Math.max(seconds, 1) * 1e6);
  const part = (name, check, text) => element("p", "", element("span", "muted", `${name} `),
      element("span", status.problems.find((problem) => problem.check === check)?.severity, text));
  const backup = newest("backup_unix_ms");
  const archive = newest("archive_unix_ms");
  const none = newest("archive_on_time_unix_ms") ? "no base backup yet" : "none known";
  return [
    part("Last whole backup", "backup",
        backup ? `${span(backup.backup_age_seconds)} ago, at ${moment(backup.backup_unix_ms)}` : "none known"),
    part("Archive", "archive", !archive ? none : `up to ${moment(archive.archive_unix_ms)} ` +
        `(entry ${count(archive.archive_index)}), ${span(archive.archive_lag_seconds)} behind`)];
}
