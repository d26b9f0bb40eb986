// Lets a test in another language use a browser. Each line of the standard input is a JSON array with
// the name of a function below and its arguments. The answer is one line of JSON.

import {createInterface} from "node:readline";
import {Browser} from "./chromium.mjs";

const browser = await Browser.start();
let page = null;

const functions = {
  async open(url, options) {
    await page?.close();
    page = await browser.open(new URL("about:blank"), options);
    // Ignore certificate errors, because the tests sign certificates with their own CA, which the browser does not
    // trust.
    await page.send("Security.setIgnoreCertificateErrors", {ignore: true});
    const loaded = page.event("Page.loadEventFired");
    await page.send("Page.navigate", {url});
    await loaded;
  },
  value: (expression) => page.value(expression),
  clickOn: (selector) => page.clickOn(selector),
  type: (text) => page.type(text),
  send: (method, params) => page.send(method, params),
  screenshot: (file) => page.screenshot(file),
  errors: () => page.errors,
  requests: () => page.requests,
};

try {
  for await (const line of createInterface({input: process.stdin})) {
    const [name, ...args] = JSON.parse(line);
    console.log(JSON.stringify(await functions[name](...args) ?? null));
  }
} finally {
  await browser.stop();
}
