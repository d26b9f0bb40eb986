/* global element, fill, withCode, time, Chart, memberCard, Login, slowPart, keysPart,
   Events, backupParts, showShards, showSlots, shardNote, dataText, otherPages, kRateScale, kTimeScale */
/* exported ask */
"use strict";

const kPauseMs = 1000;
const kTimeoutMs = 4000;
const kProblemsShown = 6;
const kMarkedEvents = ["election", "majority", "member", "refusal", "shard", "move", "restore"];
const kMarks = {ok: "✓", degraded: "!", down: "✕", lost: "?", unknown: "…"};

const byId = (id) => document.getElementById(id);
const compact = new Intl.NumberFormat("en-US", {notation: "compact", maximumSignificantDigits: 3});
const throughput = new Chart(byId("throughput"), (number) => compact.format(number), kRateScale);
const latency = new Chart(byId("latency"), time, kTimeScale);
const login = new Login([slowPart, keysPart]);
const events = new Events();
let hasHistory = false;
let showsAllProblems = false;
let last = null;  // the last status, and when it came

// Fetches `path`, and returns the HTTP status as `code` (0 if there is no response) and the body as `text`.
// `credentials: "omit"` keeps the browser from showing its own login dialog on a 401.
async function ask(path, headers = {}) {
  try {
    const url = new URL(path, location.origin + location.pathname);
    const response = await fetch(url, {headers, credentials: "omit", signal: AbortSignal.timeout(kTimeoutMs)});
    return {code: response.status, text: (await response.text()).trim()};
  } catch {
    return {code: 0, text: ""};
  }
}

function showVerdict(state, summary, detail, note = "") {
  document.body.dataset.state = state;
  document.title = `${kMarks[state]} Holdfast`;
  fill(byId("mark"), kMarks[state]);
  fill(byId("summary"), summary, note);
  fill(byId("detail"), ...withCode(detail));
  const colour = getComputedStyle(byId("mark")).backgroundColor;
  const icon = "data:image/svg+xml," + encodeURIComponent(
      `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 2 2"><circle cx="1" cy="1" r="1" fill="${colour}"/></svg>`);
  if (byId("icon").href !== icon) byId("icon").href = icon;
}

function problemItem(problem) {
  const item = element("li", "", element("span", `tag ${problem.severity}`, problem.severity),
      element("div", "", element("p", "", problem.text), element("p", "muted", ...withCode(problem.advice))));
  item.dataset.check = problem.check;
  return item;
}

// Shows the first few problems, and a button for the rest. The list can be long, because losing one machine causes a
// problem in every shard.
function showProblems(problems) {
  fill(byId("problems"), ...problems.slice(0, showsAllProblems ? Infinity : kProblemsShown).map(problemItem));
  byId("more-problems").hidden = problems.length <= kProblemsShown;
  fill(byId("more-problems"), showsAllProblems ? "Show fewer" : `Show all ${problems.length} problems`);
}

function show(status) {
  const own = status.members.find((member) => member.id === status.seen_by).facts;
  const problems = status.problems.length;
  showVerdict(status.state, status.summary,
      problems ? `${problems} ${problems === 1 ? "problem needs" : "problems need"} attention.` : "No problem was found.",
      shardNote(own, status));
  fill(byId("observer"), `as node ${status.seen_by}${own.shard ? ` of shard ${own.shard}` : ""} sees it · ` +
      `${own.build} · term ${own.term} · ${dataText(own, status)}`);
  for (const label of document.querySelectorAll(".of-node")) fill(label, `of node ${status.seen_by}`);
  fill(byId("other-pages"));
  showShards(own, status);
  showSlots(own, status);
  fill(byId("backups"), ...backupParts(status));
  showProblems(status.problems);
  login.update(own.page_url);
  fill(byId("members"), ...status.members.map((member) => memberCard(member, status)));
  const all = (name) => status.members.map((member) => member.facts?.[name] ?? 0);
  const sum = (name) => all(name).reduce((a, b) => a + b);
  throughput.add(sum("reads_per_second"), sum("writes_per_second"));
  latency.add(Math.max(...all("read_p99_us")) || null, Math.max(...all("write_p99_us")) || null);
}

// Fills the charts with the node's recorded history. Each point has an age rather than a timestamp, so it does not
// matter if the node's clock differs from the browser's.
async function loadHistory() {
  const {code, text} = await ask("history");
  if (code !== 200) return;
  const now = Date.now();
  const {points} = JSON.parse(text);
  throughput.restore(points.map(([age, reads, writes]) => ({at: now - age, reads, writes})));
  latency.restore(points.map(([age, , , reads, writes]) => ({at: now - age, reads: reads || null, writes: writes || null})));
  hasHistory = true;
}

async function loadEvents() {
  const {code, text} = await ask("events");
  if (code !== 200) return;
  const all = JSON.parse(text);
  events.show(all);
  const marks = all.filter((event) => kMarkedEvents.includes(event.kind))
      .map((event) => ({...event, at: Date.now() - event.age_ms}));
  for (const chart of [throughput, latency]) chart.change({marks});
}

// Marks the page as stale when no status arrives, so that old values don't suggest that all is well.
function showSilence(reason) {
  const name = last ? `Node ${last.status.seen_by}` : "The node";
  const age = last ? `The values below are ${time(Math.max(Date.now() - last.at, 1000) * 1000)} old. ` : "";
  const pages = last ? otherPages(last.status) : [];
  showVerdict(last ? "lost" : "unknown", reason ? `${name} can't tell its state: ${reason}.` : `${name} does not answer.`,
      `${age}Run \`holdfast doctor\`${pages.length ? ", or open another page:" : "."}`);
  fill(byId("other-pages"), ...pages);
  showProblems([]);
}

async function update() {
  try {
    const {code, text} = await ask("status");
    if (code !== 200) return showSilence(code === 503 ? text.slice(0, 200) : "");
    // Reload the history after a gap in the updates, which occurs when the browser throttles a hidden tab.
    if (last && Date.now() - last.at > kTimeoutMs) hasHistory = false;
    last = {status: JSON.parse(text), at: Date.now()};
    show(last.status);
    await Promise.all([loadEvents(), hasHistory || loadHistory()]);
  } catch (error) {
    showSilence("its answer can't be read");
    throw error;
  } finally {
    setTimeout(update, kPauseMs);
  }
}

byId("more-problems").addEventListener("click", () => {
  showsAllProblems = !showsAllProblems;
  showProblems(last.status.problems);
});
byId("span").addEventListener("change", (event) => {
  for (const chart of [throughput, latency]) chart.change({spanMax: Number(event.target.value)});
});
update();
