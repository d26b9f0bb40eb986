/* global element, fill, time, ask */
/* exported SlowCommands */
"use strict";

const kRowsMax = 10;
const kWordsMax = 12;

function slowRow(entry) {
  const words = entry.command.slice(0, kWordsMax).flatMap((word) => [element("code", "", word || "\"\""), " "]);
  return element("tr", "",
      element("td", "muted", new Date(entry.unix_seconds * 1000).toLocaleTimeString()),
      element("td", "number", time(entry.execution_us)),
      element("td", "number muted", time(Math.max(entry.total_us - entry.execution_us, 0))),
      element("td", "command", ...words, entry.command.length > kWordsMax ? "…" : ""),
      element("td", "client", entry.client_name, " ", element("span", "muted", entry.client_address)));
}

// Shows the node's slow log. If that needs a user, it asks for one, and keeps the password only in
// this object.
class SlowCommands {
  constructor() {
    this.note = document.getElementById("slow-note");
    this.table = document.getElementById("slow-table");
    this.form = document.getElementById("login");
    this.headers = {};
    this.isAsking = false;
    this.form.addEventListener("submit", (event) => {
      event.preventDefault();
      const {user, password} = this.form.elements;
      const bytes = new TextEncoder().encode(`${user.value}:${password.value}`);
      this.headers = {Authorization: `Basic ${btoa(String.fromCharCode(...bytes))}`};
      password.value = "";
      this.form.hidden = true;
      this.update();
    });
  }

  async update() {
    // A refused password is not sent again, because each attempt delays the logins of this machine.
    if (!this.form.hidden || this.isAsking) return;
    this.isAsking = true;
    const {code, text} = await ask("slowlog", this.headers);
    this.isAsking = false;
    if (code === 200) return this.show(JSON.parse(text));
    if (code !== 401 && code !== 403) return;
    this.show([]);
    this.form.hidden = false;
    const needsLogin = this.headers.Authorization ? "The user or the password is wrong."
      : "They show keys and clients, so log in as a user who may run SLOWLOG GET.";
    fill(this.note, code === 401 ? needsLogin : `Refused: ${text}.`);
  }

  show(entries) {
    this.table.hidden = entries.length === 0;
    fill(this.note, entries.length ? "" : "None so far.");
    fill(this.table.tBodies[0], ...entries.slice(0, kRowsMax).map(slowRow));
  }
}
