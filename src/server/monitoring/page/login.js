/* global element, fill, literal, ask, addressLink */
/* exported Login */
"use strict";

/**
 * Returns the headers for the requests of a new login. The node writes one line to its audit log for all requests that
 * have the same Holdfast-Visit.
 * @param {string} [credentials] USER:PASSWORD
 * @returns {Record<string, string>}
 */
function loginHeaders(credentials) {
  const base64 = (bytes) => btoa(String.fromCharCode(...bytes));
  const headers = {"Holdfast-Visit": base64(crypto.getRandomValues(new Uint8Array(18)))};
  if (credentials) headers.Authorization = `Basic ${base64(new TextEncoder().encode(credentials))}`;
  return headers;
}

// Fills the parts of the page that show keys and clients, and prompts for a login if they need one. The password is
// kept only in this object.
class Login {
  // Each part has a `path`, a `note` and `show(answer)`, which clears the part if the answer is null.
  constructor(parts) {
    // `visitor` is the node's answer at /login, or null until that has come.
    Object.assign(this, {parts, headers: loginHeaders(), visitor: null, isAsking: false, ownUrl: ""});
    this.form = document.getElementById("login");
    this.form.addEventListener("submit", (event) => {
      event.preventDefault();
      const {user, password} = this.form.elements;
      this.restart(`${user.value}:${password.value}`);
      password.value = "";
    });
    document.getElementById("logout").addEventListener("click", () => this.restart());
  }

  // Logs in with these credentials, or logs out if there are none.
  restart(credentials) {
    Object.assign(this, {headers: loginHeaders(credentials), visitor: null});
    this.showUser();
    this.clear(this.parts, "");
    this.prompt([], false);
    this.update();
  }

  // Refreshes the page sections that may need a login. It does nothing in a hidden tab, because the requests would keep
  // the node scanning its keys. After a failed login it asks no more, because each attempt with a wrong password makes
  // the node delay the logins from this machine.
  async update(ownUrl = this.ownUrl) {
    this.ownUrl = ownUrl;
    if (this.isAsking || document.hidden) return;
    this.isAsking = true;
    try {
      if (!this.visitor) await this.identify();
      if (this.visitor?.user) await this.updateParts();
    } finally {
      this.isAsking = false;
    }
  }

  // An answer that arrives after another login or a logout counts as no answer.
  async request(path) {
    const headers = this.headers;
    const answer = await ask(path, headers);
    return headers === this.headers ? answer : {code: 0, text: ""};
  }

  async identify() {
    const {code, text} = await this.request("login");
    if (![200, 401, 403].includes(code)) return;
    this.visitor = code === 403 ? {advice: `Keys and slow commands are not shown, because ${text}.`} : JSON.parse(text);
    this.showUser();
    if (this.visitor.user) return;
    const {advice, has_passwords: canLogIn} = this.visitor;
    const failure = this.headers.Authorization ? "The user or the password is wrong." : "Keys and slow commands need a login.";
    this.headers = loginHeaders();
    this.clear(this.parts, canLogIn ? "To see this, log in." : "Not shown; see above.");
    this.prompt(advice ? [advice, " ", addressLink(this.ownUrl)] : [failure], canLogIn);
  }

  async updateParts() {
    let isRefused = false;
    for (const part of this.parts) {
      const {code, text} = await this.request(part.path);
      if (code === 401) return this.endLogin();
      if (code !== 200 && code !== 403) return;
      if (code === 200) part.show(JSON.parse(text));
      else this.clear([part], `Refused: ${text}.`);
      isRefused ||= code === 403;
    }
    const canLogIn = isRefused && this.visitor.has_passwords;
    this.prompt(canLogIn ? ["Log in as another user to see more."] : [], canLogIn);
  }

  // The node no longer accepts the user. If the page has sent no password, update() asks the node what would help.
  endLogin() {
    const hadPassword = Boolean(this.headers.Authorization);
    this.restart();
    if (!hadPassword) return;
    this.visitor = {};
    this.clear(this.parts, "To see this, log in.");
    this.prompt(["The login has ended, because the user or its password has changed."], true);
  }

  // Only a login by password can be ended here. The user `default` is not named if nobody had to log in.
  showUser() {
    const hasPassword = Boolean(this.headers.Authorization);
    const user = hasPassword || this.visitor?.certified ? this.visitor?.user : null;
    document.getElementById("visitor").hidden = !user;
    document.getElementById("logout").hidden = !hasPassword;
    fill(document.getElementById("user"), ...user ? [element("span", "muted", "Logged in as "), literal(user)] : []);
  }

  clear(parts, reason) {
    for (const part of parts) {
      part.show(null);
      fill(part.note, reason);
    }
  }

  prompt(note, showsForm) {
    fill(document.getElementById("login-note"), ...note);
    document.getElementById("access").hidden = note.length === 0;
    this.form.hidden = !showsForm;
  }
}
