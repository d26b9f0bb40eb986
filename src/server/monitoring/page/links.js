/* global element */
/* exported otherPages, addressLink */
"use strict";

const kLoopbackHost = /^(localhost|127\.[\d.]+|\[::1\])$/;
const kWildcardHost = /^(0\.0\.0\.0|\[::\])$/;
const kIpAddress = /^([\d.]+|\[.*\])$/;

/**
 * @param {string} [text] the address that a node has reported for its page
 * @returns {URL | null} null unless the text is the URL of a web page
 */
function pageUrl(text) {
  try {
    const url = new URL(text);
    return ["http:", "https:"].includes(url.protocol) ? url : null;
  } catch {
    return null;
  }
}

/**
 * @param {URL} url
 * @param {string} text
 */
function linkTo(url, text) {
  return Object.assign(element("a", "", text), {href: url.href});
}

/**
 * Makes a link to a node's page by its IP address, unless the page is open there already.
 * @param {string} text the address that the node has reported for its page
 */
function addressLink(text) {
  const url = pageUrl(text);
  const helps = url && kIpAddress.test(url.hostname) && !kWildcardHost.test(url.hostname);
  return helps && url.hostname !== location.hostname ? linkTo(url, url.href) : "";
}

/**
 * Makes a list item for the page of another node. A page that listens on the loopback address of another machine gets
 * no link, because that would lead to the browser's own machine.
 * @param {string} name
 * @param {URL} url
 * @param {string} address where the node serves clients, as HOST:PORT
 */
function pageItem(name, url, address) {
  const host = address.slice(0, address.lastIndexOf(":"));
  if (kWildcardHost.test(url.hostname)) url.hostname = location.hostname;
  if (kLoopbackHost.test(url.hostname) && !kLoopbackHost.test(host) && !kWildcardHost.test(host)) {
    return element("li", "muted", `${name}, only on its machine ${host}: ${url.host}`);
  }
  return element("li", "", linkTo(url, `${name} · ${url.host}`));
}

/**
 * Lists the pages of the other members that were up, and one page of each other shard.
 * @param {object} status the node's answer at /status
 * @returns {HTMLElement[]}
 */
function otherPages(status) {
  const own = status.members.find((member) => member.id === status.seen_by);
  const members = status.members.filter((member) => member !== own)
      .map((member) => [`Node ${member.id}`, pageUrl(member.facts?.page_url), member.address]);
  const shards = status.shards.filter((shard) => shard.shard !== own.facts.shard)
      .map((shard) => [`Shard ${shard.shard}`, pageUrl(shard.page_url), shard.nodes.find((node) => node.up)?.address]);
  return [...members, ...shards].filter(([, url, address]) => url && address).map((page) => pageItem(...page));
}
