/* global fill, ask */
/* exported Login */
"use strict";

// Fills the parts of the page that show keys and clients, and prompts for a login if they need one. The password is
// kept only in this object.
class Login {
  // Each part has a `path`, a `note` and `show(answer)`, which clears the part if the answer is null.
  constructor(parts) {
    Object.assign(this, {parts, headers: {}, refused: new Set(), isAsking: false});
    this.form = document.getElementById("login");
    this.note = document.getElementById("login-note");
    this.form.addEventListener("submit", (event) => {
      event.preventDefault();
      const {user, password} = this.form.elements;
      const bytes = new TextEncoder().encode(`${user.value}:${password.value}`);
      this.headers = {Authorization: `Basic ${btoa(String.fromCharCode(...bytes))}`};
      password.value = "";
      this.form.hidden = true;
      this.refused.clear();
      this.update();
    });
  }

  // Refreshes the page sections that may need a login. It does nothing in a hidden tab, because the requests would keep
  // the node scanning its keys.
  async update() {
    if (this.isAsking || document.hidden) return;
    this.isAsking = true;
    try {
      for (const part of this.parts) if (!this.refused.has(part)) await this.updatePart(part);
    } finally {
      this.isAsking = false;
    }
  }

  async updatePart(part) {
    const headers = this.headers;
    const {code, text} = await ask(part.path, headers);
    if (headers !== this.headers) return;
    if (code === 200) return part.show(JSON.parse(text));
    if (code === 403) {
      this.refuse([part], `Refused: ${text}.`, "Log in as another user to see more.");
    } else if (code === 401) {
      // Stop sending the refused password, because each failed attempt makes the node delay logins from this machine.
      this.refuse(this.parts, "To see this, log in.",
          headers.Authorization ? "The user or the password is wrong." : "Keys and slow commands need a login.");
    }
  }

  refuse(parts, reason, advice) {
    for (const part of parts) {
      this.refused.add(part);
      part.show(null);
      fill(part.note, reason);
    }
    fill(this.note, advice);
    this.form.hidden = false;
  }
}
