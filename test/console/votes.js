// An assembly from its invitation to its signed minutes, and a vote by itself, on a cluster of real nodes.
"use strict";

const assert = require("node:assert/strict");
const fs = require("node:fs");
const { appoint, joinAndPay } = require("./affairs.js");
const { confirm, follow, logIn, look, machine, places, run, sees, send } = require("./look.js");

const phone = { width: 390, height: 800 };

async function cast(page, ...marks) {
  await page.setViewportSize(phone);
  for (const [i, mark] of marks.entries()) await page.locator(".grades").nth(i).getByLabel(mark).check();
  await send(page, "Cast the ballot");
  const code = await page.textContent("main code");
  await follow(page, "Back to the vote");
  return code;
}

// fetched reads what a link leads to, at the origin of contents.
async function fetched(page, name) {
  const url = new URL(await page.getByRole("link", { name }).getAttribute("href"));
  const answer = await page.request.get(`https://${places.door}${url.pathname}${url.search}`,
    { headers: { host: url.host }, ignoreHTTPSErrors: true });
  return answer.text();
}

async function invite(ada, cleo) {
  await ada.goto(`${places.url}/assemblies`);
  await ada.fill("#title", "General assembly");
  await ada.fill("#starts", `${new Date().toLocaleDateString("sv", { timeZone })}T12:00`);
  await ada.fill("#place", "The old school");
  await ada.fill("#agenda", "1. The board\n2. Our <b>address</b>");
  await ada.fill("#quorum", "1/2");
  await send(ada, "Save");
  await send(ada, "Send to all members");
  await sees(ada, /another way:\s+ada, bob/);
  await look(ada, "assembly-planned");
  await cleo.goto(`${places.url}/mail`);
  await follow(cleo, "Invitation: General assembly");
  await sees(cleo, "assembly.ics");
}

async function elect(ada, bob, cleo) {
  await follow(ada, "Hold an election");
  await ada.fill("#title", "The board");
  await ada.fill("#candidates", "Xavier\nYann\nZoé");
  await ada.fill("#seats", "4");
  await send(ada, "Open the vote");
  await sees(ada, "no fewer than there are seats");
  await look(ada, "vote-new");
  await ada.fill("#seats", "2");
  await send(ada, "Open the vote");
  await Promise.all([bob.goto(ada.url()), cleo.goto(ada.url())]);
  await sees(cleo, "Tellers: ada, bob.");
  await look(cleo, "vote-ballot");
  const code = await cast(cleo, "Reject", "Good", "Excellent");
  await machine("kill", "attic");
  await cast(bob, "Poor", "Excellent", "Excellent");
  await cast(ada, "Good", "Fair", "Good");
  await confirm(ada, "Close the vote");
  await send(ada, "Unseal the ballots");
  await sees(ada, "Waiting for bob");
  await bob.reload();
  await send(bob, "Unseal the ballots");
  await cleo.reload();
  await sees(cleo, "Chosen: Zoé, Yann.");
  await cleo.fill("#code", code.toLowerCase());
  await send(cleo, "Find my ballot");
  assert.match(await cleo.innerText("#check"), /Xavier – Reject\s+Yann – Good\s+Zoé – Excellent/);
  await look(cleo, "vote-result");
  const file = await fetched(cleo, "All ballots");
  assert.ok(file.includes(code) && !file.includes("cleo"), file);
  fs.writeFileSync(`${places.dir}/ballots.txt`, file);
}

// She mistypes, goes back to the same form, and sends it with the right number.
async function showHands(ada) {
  await follow(ada, "Record a show of hands");
  const form = ada.url(), id = await ada.inputValue("[name=id]");
  const record = async (yes) => {
    await ada.fill("#title", "Move the address");
    await ada.fill("#yes", yes);
    await send(ada, "Save");
  };
  await record("2");
  await ada.locator("summary", { hasText: "Cancel this vote" }).click();
  await ada.fill("#reason", "mistyped");
  await send(ada, "Cancel this vote");
  await sees(ada, "On record were 2 yes");
  await ada.goto(form);
  await ada.locator("[name=id]").evaluate((field, value) => { field.value = value; }, id);
  await record("3");
  await sees(ada, "sent before with other content");
  await send(ada, "Save");
  await sees(ada, "Adopted: 3 yes");
}

async function signMinutes(ada, bob, cleo) {
  await confirm(ada, "Close the assembly");
  await send(ada, "Sign (Chair)");
  await bob.goto(ada.url());
  await bob.fill("#notes", "Cleo is welcomed.");
  await send(bob, "Save");
  await send(bob, "Sign (Secretary)");
  await cleo.goto(ada.url());
  await sees(cleo, "The minutes are being written");
  await ada.reload();
  await look(ada, "assembly-minutes");
  await send(ada, "Sign (Chair)");
  await cleo.reload();
  await sees(cleo, "Cleo is welcomed.");
  assert.match(await fetched(cleo, "Signed minutes"), /^%PDF/);
}

async function voteByProxy(ada, bob, cleo) {
  await ada.goto(`${places.url}/votes`);
  await follow(ada, "Vote on a motion");
  await ada.fill("#title", "Buy a disk");
  await send(ada, "Open the vote");
  await send(ada, "Send to all members");
  await cleo.goto(`${places.url}/mail`);
  await sees(cleo, "Please vote: Buy a disk");
  await cleo.goto(`${places.url}/votes`);
  await follow(cleo, "Buy a disk");
  await cleo.selectOption("#holder", { label: "ada" });
  await send(cleo, "Give the proxy");
  await cast(ada, "Yes");
  const code = await cast(ada, "Abstain");
  assert.equal(await ada.getByText("Close the vote").count(), 0);
  await look(ada, "vote-under-way");
  await bob.goto(ada.url());
  assert.match(await bob.innerText("#deputies"), /cleo, represented by ada/);
  await cast(bob, "Yes");
  await confirm(bob, "Close the vote");
  await cleo.reload();
  await sees(cleo, "ada has voted in the name of cleo.");
  await sees(cleo, "Adopted: 2 yes, 0 no, 1 abstaining.");
  await cleo.fill("#code", code);
  await send(cleo, "Find my ballot");
  assert.match(await cleo.innerText("#check"), /was counted:\s+Abstain/);
}

// The association is where midnight is hours away.
const timeZone = (new Date().getUTCHours() + 3) % 24 < 6 ? "Asia/Tokyo" : "Europe/London";

run(async (fresh) => {
  const ada = await logIn(await fresh(), "ada", "/account");
  const bob = await logIn(await fresh(), "bob", "/account");
  const cleo = await logIn(await fresh({ viewport: phone, hasTouch: true }), "cleo", "/account");
  await appoint(ada, { chair: "ada", secretary: "bob", treasurer: "bob" });
  await ada.fill("[name=its-zone]", timeZone);
  await send(ada, "Save");
  const treasurer = await bob.context().newPage();
  for (const page of [ada, bob, cleo]) await joinAndPay(page, treasurer);
  await invite(ada, cleo);
  await confirm(ada, "Open the assembly");
  for (const box of await ada.locator("[name=is]").all()) await box.check();
  await send(ada, "Save");
  await sees(ada, "3 of 3. The quorum is 2.");
  await look(ada, "assembly-begun");
  await elect(ada, bob, cleo);
  await follow(ada, "General assembly");
  await showHands(ada);
  await follow(ada, "General assembly");
  await signMinutes(ada, bob, cleo);
  await voteByProxy(ada, bob, cleo);
});
