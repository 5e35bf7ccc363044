// What the scripts beside this one share. Their arguments: the browser, where to begin (JSON), and a directory for
// pictures, which may be missing.
"use strict";

const assert = require("node:assert/strict");
const { execFileSync } = require("node:child_process");
const { createHash } = require("node:crypto");
const { once } = require("node:events");
const fs = require("node:fs");
const path = require("node:path");
const tls = require("node:tls");
const { chromium } = require("playwright-core");

const [executablePath, told, pictures] = process.argv.slice(2);
const places = JSON.parse(told);
const axeSource = fs.readFileSync(require.resolve("axe-core/axe.min.js"), "utf8");
const password = "analytical engine";
const widths = [320, 390, 1280];
const schemes = ["light", "dark"];

// look holds the page against the rules of accessibility, and sees that it fits on a small phone. It leaves the page at
// the size that it had on a touch screen, and else as wide as a desktop.
async function look(page, name) {
  const before = page.viewportSize();
  const touch = await page.evaluate(() => navigator.maxTouchPoints > 0);
  if (await page.evaluate(() => !globalThis.axe)) await page.evaluate(axeSource);
  for (const colorScheme of schemes) {
    await page.emulateMedia({ colorScheme });
    // The dark scheme changes nothing but colours.
    const options = { resultTypes: ["violations"], ...(colorScheme === "dark" && { runOnly: ["color-contrast"] }) };
    const found = await page.evaluate(async (o) => (await globalThis.axe.run(o)).violations
      .map((v) => `${v.id}: ${v.nodes.map((n) => n.html).join("\n  ")}`), options);
    assert.deepEqual(found, [], `${name}, ${colorScheme}`);
    if (colorScheme === "dark" && !pictures) continue;
    for (const width of widths) {
      await page.setViewportSize({ width, height: 800 });
      const over = await page.evaluate((w) => document.documentElement.scrollWidth - w, width);
      assert.ok(over <= 0, `${name} is ${over} pixels too wide for ${width}`);
      const file = path.join(pictures ?? "", `${name}-${width}-${colorScheme}.png`);
      if (pictures) await page.screenshot({ path: file, fullPage: true });
    }
  }
  if (touch) await page.setViewportSize(before);
}

const heading = (page) => page.textContent("h1");
const press = (page, name) => page.getByRole("main").getByRole("button", { name, exact: true }).click();
const follow = (page, name) => page.getByRole("link", { name }).first().click().then(() => page.waitForLoadState());
const sees = (page, text) =>
  page.getByText(text).filter({ visible: true }).first().waitFor().then(() => page.waitForLoadState());

async function logIn(context, name, next) {
  const page = await context.newPage();
  page.on("dialog", (d) => (d.type() === "beforeunload" ? d.accept() : assert.fail("a script of a stranger ran")));
  await page.goto(places.url + next);
  await page.fill("#name", name);
  await page.fill("#password", password);
  await page.keyboard.press("Enter");
  await page.waitForURL(places.url + next);
  return page;
}

// chooseLanguage chooses one in the account menu.
async function chooseLanguage(page, name) {
  await page.click("[popovertarget=account-menu]");
  await Promise.all([page.waitForEvent("load"), page.getByRole("button", { name, exact: true }).click()]);
}

async function downloaded(page, click) {
  const [download] = await Promise.all([page.waitForEvent("download"), click()]);
  return fs.readFileSync(await download.path(), "utf8");
}

async function send(page, button) {
  await Promise.all([page.waitForEvent("load"), press(page, button)]);
}

async function confirm(page, button) {
  await page.getByRole("button", { name: button, exact: true }).first().click();
  await Promise.all([page.waitForEvent("load"), page.locator(":popover-open .danger").click()]);
}

// machine has the test "kill" or "start" a node of its cluster.
async function machine(verb, name) {
  const answer = await fetch(`${places.control}/${verb}/${name}`, { method: "POST" });
  assert.ok(answer.ok, await answer.text());
}

// grange runs a command at the first node, and returns its output.
const grange = (...args) => execFileSync(places.program, [...args, "--data-dir", places.dataDir], { encoding: "utf8" });

// phone is the options of fresh for a telephone with a touch screen, in French.
const phone = { locale: "fr-FR", timezoneId: "Europe/Paris", viewport: { width: 390, height: 800 }, hasTouch: true,
  isMobile: true };

// trustDoor returns the argument that makes the TLS proxy's certificate valid. Chromium caches nothing from a server
// whose certificate it merely tolerates.
async function trustDoor() {
  const { hostname: host, port } = new URL(`https://${places.door}`);
  const socket = tls.connect({ host, port, rejectUnauthorized: false });
  await once(socket, "secureConnect");
  const key = socket.getPeerX509Certificate().publicKey.export({ type: "spki", format: "der" });
  socket.end();
  return `--ignore-certificate-errors-spki-list=${createHash("sha256").update(key).digest("base64")}`;
}

// run tells a story. fresh gives it a browser that knows nobody. No browser may complain, or reach another machine.
async function run(story) {
  const rules = ["MAP localhost 127.0.0.1", "MAP *.localhost 127.0.0.1", "MAP * ~NOTFOUND", "EXCLUDE 127.0.0.1"];
  if (places.door) rules.unshift(`MAP *.localhost:443 ${places.door}`);
  const browser = await chromium.launch({
    executablePath,
    args: ["--disable-background-networking", "--disable-component-update", "--disable-sync",
      "--disable-gpu", "--disable-software-rasterizer", // an emulated GPU only costs time
      "--ignore-certificate-errors", `--host-resolver-rules=${rules.join(", ")}`,
      ...(places.door ? [await trustDoor()] : [])],
  });
  const complaints = [];
  const fresh = async (options) => {
    const context = await browser.newContext({ locale: "en-GB", ...options });
    context.setDefaultTimeout(60_000);
    context.on("weberror", (e) => complaints.push(String(e.error())));
    context.on("console", (m) => {
      // Playwright puts its own scripts into a message's sandboxed frame, which is blank until the message has loaded.
      const expected = /^Failed to load|^Blocked script execution in (\S+\/mail\/part|'about:blank')/;
      if (m.type() === "error" && !expected.test(m.text())) complaints.push(m.text());
    });
    return context;
  };
  try {
    await story(fresh);
    assert.deepEqual(complaints, [], "what the browser complained about");
  } catch (e) {
    console.error(e, complaints);
    for (const page of browser.contexts().flatMap((one) => one.pages()).slice(-2)) {
      console.error(page.url(), (await page.innerText("body").catch(String)).slice(0, 1500));
    }
    process.exitCode = 1;
  } finally {
    await browser.close();
  }
}

module.exports = {
  chooseLanguage, confirm, downloaded, follow, grange, heading, logIn, look, machine, password, phone, pictures, places,
  press, run, sees, send,
};
