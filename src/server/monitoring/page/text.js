/* exported element, fill, withCode, literal, count, keysText, size, time */
"use strict";

// Makes an element. Strings among the children become text, never markup.
function element(tag, className, ...children) {
  const made = document.createElement(tag);
  if (className) made.className = className;
  made.append(...children);
  return made;
}

// Replaces the children of `parent`, but reuses the DOM nodes that are unchanged. This preserves the user's text
// selection, and keeps a screen reader from reading them again.
function fill(parent, ...children) {
  const wanted = [...element("div", "", ...children).childNodes];
  wanted.forEach((node, i) => {
    const old = parent.childNodes[i];
    if (!old) parent.append(node);
    else if (node.hasChildNodes() && old.cloneNode().isEqualNode(node.cloneNode())) fill(old, ...node.childNodes);
    else if (!old.isEqualNode(node)) old.replaceWith(node);
  });
  while (parent.childNodes.length > wanted.length) parent.lastChild.remove();
}

// Returns the parts of the text, with those between backticks as code.
function withCode(text) {
  return text.split("`").map((part, i) => i % 2 ? element("code", "", part) : part);
}

// Renders user-supplied text, such as a key name. Invisible and bidirectional control characters are escaped.
function literal(text) {
  const spelled = text.replace(/[\p{Cf}\p{Zl}\p{Zp}]/gu, (character) => `\\u{${character.codePointAt(0).toString(16)}}`);
  return element("code", "", spelled || "\"\"");
}

function count(number) { return number.toLocaleString("en-US"); }

function keysText(keys) { return `${count(keys)} ${keys === 1 ? "key" : "keys"}`; }

function rounded(number) { return String(Number(number.toFixed(number < 10 ? 1 : 0))); }

function size(bytes) {
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  const unit = Math.min(Math.floor(Math.log2(Math.max(bytes, 1)) / 10), units.length - 1);
  return `${rounded(bytes / 1024 ** unit)} ${units[unit]}`;
}

function time(us) {
  const units = [[172800e6, 86400e6, "days"], [7200e6, 3600e6, "h"], [120e6, 60e6, "min"], [1e6, 1e6, "s"],
    [1e3, 1e3, "ms"]];
  const [, unit, name] = units.find(([from]) => us >= from) ?? [0, 1, "µs"];
  return `${rounded(us / unit)} ${name}`;
}
