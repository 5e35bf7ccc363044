// Steps that the stories about the association's affairs share.
"use strict";

const { follow, places, sees, send } = require("./look.js");

// appoint has an administrator turn the pages on, and give offices: { chair: "ada" }.
async function appoint(administrator, offices) {
  await administrator.goto(`${places.url}/affairs`);
  await administrator.getByRole("button", { name: "Turn on" }).click();
  await sees(administrator, "Saved.");
  for (const [office, name] of Object.entries(offices)) {
    await administrator.selectOption("#give", { label: `${name} (${name})` });
    await administrator.selectOption("#office", office);
    await send(administrator, "Appoint");
  }
}

// joinAndPay has somebody ask to be a member, and a treasurer book her dues.
async function joinAndPay(newcomer, treasurer, amount = "15") {
  await newcomer.goto(`${places.url}/membership`);
  await newcomer.locator("[id$=-member] [name=amount]").first().fill(amount);
  await send(newcomer, "Become a member");
  await sees(newcomer, "Please pay");
  await treasurer.goto(`${places.url}/register`);
  await follow(treasurer, "Has paid");
  await Promise.all([treasurer.waitForEvent("load"), treasurer.locator("main form button.main").click()]);
  await newcomer.reload();
  await sees(newcomer, /Member since .*, paid until/);
}

module.exports = { appoint, joinAndPay };
