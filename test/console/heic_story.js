// bob looks at HEIC pictures in Chromium, which cannot decode them: in a folder, behind a link and in a mail.
"use strict";

const assert = require("node:assert/strict");
const { follow, logIn, look, phone, places, run } = require("./look.js");

/** @typedef {import("playwright-core").Page} Page */

const inViewer = ".pswp__item[aria-hidden=false] img.pswp__img";
/** @param {string} name */
const thumbnailOf = (name) => `[data-name="${name}"] img.thumbnail.requested`;

/**
 * Waits until an image has a size, and checks the colours of its quarters if it was converted in the browser.
 * @param {Page} page
 * @param {string} selector
 * @param {string} size
 */
async function shows(page, selector, size) {
  const found = await page.waitForFunction(([selector, size]) => {
    const image = document.querySelector(selector);
    return image?.complete && `${image.naturalWidth}x${image.naturalHeight}` === size && image;
  }, [selector, size]);
  const colours = await found.evaluate((image) => {
    if (!image.src.startsWith("data:")) return null;
    const context = new OffscreenCanvas(2, 2).getContext("2d");
    context.drawImage(image, 0, 0, 2, 2);
    return [...context.getImageData(0, 0, 2, 2).data].map((value) => Math.round(value / 255)).join("");
  });
  assert.ok([null, "1001" + "0101" + "0011" + "1111"].includes(colours), `${selector} is not upright: ${colours}`);
}

/**
 * Waits until an image shows the server's plain icon.
 * @param {Page} page
 * @param {string} selector
 */
const showsIcon = (page, selector) => page.waitForFunction((selector) => {
  const image = document.querySelector(selector);
  return image?.complete && image.naturalWidth > 0 && !image.src.startsWith("data:");
}, selector);

/** @param {Page} page */
async function inFolder(page) {
  await shows(page, thumbnailOf("2 whole.HEIC"), "240x320");
  await shows(page, thumbnailOf("4 converted.heic"), "48x48");
  await showsIcon(page, thumbnailOf("1 cut.heic"));
  await showsIcon(page, thumbnailOf("3 no thumbnail.heic"));
  await look(page, "heic-grid");

  await page.click('.tile[data-name="1 cut.heic"]');
  await showsIcon(page, inViewer);
  for (const size of ["1200x1600", "64x48"]) {
    await page.keyboard.press("ArrowRight");
    await shows(page, inViewer, size);
  }
  await page.keyboard.press("ArrowRight");
  await shows(page, `${inViewer}[alt="4 converted.heic"]`, "64x48");
  await page.keyboard.press("Escape");
  await page.waitForSelector(".pswp", { state: "detached" });
}

run(async (fresh) => {
  const page = await logIn(await fresh(), "bob", "/account");
  const fetched = [];
  page.on("request", (request) => fetched.push(request.url()));
  await page.goto(`${places.url}/files/bob-files?path=Photos/`);
  await page.waitForFunction(() => document.querySelector("img.thumbnail.requested")?.naturalWidth > 0);
  assert.deepEqual(fetched.filter((url) => /hei[cf]/.test(url)), [], "JPEGs need no decoder");

  await page.goto(`${places.url}/files/bob-files?path=iPhone/`);
  await inFolder(page);
  await page.goto(`${places.url}/files/bob-files?path=iPhone/2 whole.HEIC`);
  await shows(page, "img.preview.requested", "1200x1600");
  await look(page, "heic-file");

  const link = await page.evaluate(async () => {
    const form = { method: "POST", body: new URLSearchParams({ days: "7" }) };
    return /\/s\/\d+-\w+/.exec(await (await fetch("/files/bob-files/links?path=iPhone/", form)).text())[0];
  });
  const guest = await (await fresh(phone)).newPage();
  await guest.goto(places.url + link);
  await inFolder(guest);

  await page.goto(`${places.url}/mail`);
  await follow(page, "From my phone");
  await shows(page, thumbnailOf("IMG_1.HEIC"), "240x320");
  await page.click('[data-name="IMG_1.HEIC"]');
  await shows(page, inViewer, "1200x1600");
});
