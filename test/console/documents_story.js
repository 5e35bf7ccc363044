// bob shares a folder of documents. A guest reads them on a phone, whose browser has no PDF viewer.
"use strict";

const assert = require("node:assert/strict");
const { logIn, look, phone, places, run, sees } = require("./look.js");

/**
 * Makes a browser claim a PDF viewer, or none.
 * @param {import("playwright-core").BrowserContext} context
 * @param {boolean} value
 */
const setViewer = (context, value) => context.addInitScript((value) => {
  Object.defineProperty(navigator, "pdfViewerEnabled", { value });
}, value);

run(async (fresh) => {
  const desktop = await fresh();
  await setViewer(desktop, true);
  const page = await logIn(desktop, "bob", "/files");
  await page.goto(`${places.url}/files/bob-files?path=Papers/libreoffice.ods`);
  await sees(page, "1,204.51 €");
  await look(page, "spreadsheet");
  await page.goto(`${places.url}/files/bob-files?path=Papers/reportlab.pdf`);
  assert.doesNotMatch(await page.getAttribute("iframe[data-pdf][src]", "src"), /render=/, "its own viewer will do");
  const link = await page.evaluate(async () => {
    const form = { method: "POST", body: new URLSearchParams({ days: "7" }) };
    return /\/s\/\d+-\w+/.exec(await (await fetch("/files/bob-files/links?path=Papers/", form)).text())[0];
  });

  const mobile = await fresh(phone);
  await setViewer(mobile, false);
  const guest = await mobile.newPage();
  await guest.goto(`${places.url}${link}?path=libreoffice.docx`);
  await sees(guest, "Voter le budget");
  await look(guest, "text-document");

  await guest.goto(`${places.url}${link}?path=reportlab.pdf`);
  const viewer = guest.frameLocator("iframe[data-pdf]");
  await viewer.getByText("Page deux").waitFor();
  const drawn = await viewer.locator("canvas").first().evaluate((canvas) => ({
    origin: globalThis.origin,
    hasInk: canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height).data.some((value) => value < 50),
  }));
  assert.deepEqual(drawn, { origin: "null", hasInk: true });
  await look(guest, "pdf");

  await guest.goto(`${places.url}${link}?path=qpdf-password.pdf`);
  await viewer.getByText("protégé par un mot de passe").waitFor();
});
