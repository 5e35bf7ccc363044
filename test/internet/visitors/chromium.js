// Loads a URL for each line of input, and prints the line followed by "ok" or the error.
// Arguments: the browser, the URL, and "new" for a new profile each time or "same" to keep caches and connections.
"use strict";

const readline = require("node:readline");
const { chromium } = require("playwright-core");

const [executablePath, url, profile] = process.argv.slice(2);

/**
 * @param {import("playwright-core").Page} page
 * @param {string} attempt makes the URL one that the browser has not cached
 * @returns {Promise<string>}
 */
async function visit(page, attempt) {
  try {
    const response = await page.goto(`${url}?${attempt}`);
    return response?.ok() ? "ok" : `status ${response?.status()}`;
  } catch (error) {
    return String(error).split("\n")[0];
  }
}

async function main() {
  // Chromium has a trust store of its own, which lacks the test's authority.
  const browser = await chromium.launch({ executablePath, args: ["--ignore-certificate-errors"] });
  const kept = profile === "same" ? await browser.newContext() : null;
  readline.createInterface({ input: process.stdin }).on("line", async (attempt) => {
    const context = kept ?? (await browser.newContext());
    const page = await context.newPage();
    console.log(attempt, await visit(page, attempt));
    await (kept ? page : context).close();
  });
}

main();
