// What makes the webmail quicker to use: keys, dragging, drafts that save themselves, and news without reloading.

const one = (selector) => document.querySelector(selector);
const all = (selector) => [...document.querySelectorAll(selector)];
const asJSON = { Accept: "application/json" };
const boxOf = (element) => element.closest(".letters li")?.querySelector("input");

for (const field of all("[name=zone]")) field.value = -new Date().getTimezoneOffset();

// Lists say the time of what came today, and else the day.
function shortTimes() {
  const now = new Date();
  const { lang } = document.documentElement;
  for (const time of all(".when time")) {
    const at = new Date(time.dateTime);
    const year = at.getFullYear() === now.getFullYear() ? undefined : "numeric";
    const day = { day: "numeric", month: "short", year };
    const style = at.toDateString() === now.toDateString() ? { timeStyle: "short" } : day;
    time.textContent = at.toLocaleString(navigator.languages.find((l) => l.startsWith(lang)) ?? lang, style);
  }
}
shortTimes();
document.addEventListener("refreshed", shortTimes);

document.addEventListener("change", ({ target }) => {
  if (target.id === "all") for (const box of all(".letters input")) box.checked = target.checked;
});

document.addEventListener("keydown", (event) => {
  const { key, target } = event;
  const held = event.metaKey || (event.ctrlKey && !event.altKey); // AltGr makes "#" on many keyboards
  if (held && key === "Enter") one("[value=send]")?.click();
  if (held || !one(".bar") || target.matches("input:not([type=checkbox]), textarea, select")) return;
  const rows = all(".letters a");
  const box = boxOf(target);
  const control = all("[data-key]").find((c) => c.dataset.key.split(" ").includes(key));
  if (key === "j" || key === "k") {
    rows[rows.findIndex((row) => row.parentNode.contains(target)) + (key === "j" ? 1 : -1)]?.focus();
  } else if (key === "x") {
    box?.click();
  } else if (control) {
    event.preventDefault();
    if (box && control.name === "act" && !one(".letters :checked")) box.checked = true;
    control.matches("input") ? control.focus() : control.click();
  }
});

// Messages are dragged onto folders, and files onto what is being written.
let dragged;
function dropZone({ target, dataTransfer }) {
  if (dragged) return target.closest?.("[data-folder]");
  return dataTransfer.types.includes("Files") ? one("#draft") : null;
}
document.addEventListener("dragstart", ({ target }) => (dragged = target.closest && boxOf(target)));
document.addEventListener("dragend", () => (dragged = null));
document.addEventListener("dragleave", () => one(".over")?.classList.remove("over"));
document.addEventListener("dragover", (event) => {
  if (!dropZone(event)) return;
  event.preventDefault();
  dropZone(event).classList.add("over");
});
document.addEventListener("drop", (event) => {
  const zone = dropZone(event);
  if (!zone) return;
  event.preventDefault();
  zone.classList.remove("over");
  if (dragged) {
    if (!dragged.checked) for (const box of all(".letters input")) box.checked = box === dragged;
    one("#target").value = zone.dataset.folder;
    if (one("#target").value) one("[value=move]").click();
    return;
  }
  const both = new DataTransfer();
  for (const file of [...one("#files").files, ...event.dataTransfer.files]) both.items.add(file);
  one("#files").files = both.files;
  zone.dispatchEvent(new Event("input"));
});

// Parts of the page are replaced by what they are now, unless she is working with them.
async function refresh(...ids) {
  const page = new DOMParser().parseFromString(await (await fetch(location.href)).text(), "text/html");
  if (dragged || one(".letters :checked, :popover-open") || ids.some((id) => !page.getElementById(id))) return;
  const focused = document.activeElement.href;
  for (const id of ids) document.getElementById(id).replaceWith(page.getElementById(id));
  for (const part of all("[data-js]")) part.hidden = false;
  all("a").find((link) => link.href === focused)?.focus({ preventScroll: true });
  document.dispatchEvent(new Event("refreshed"));
}
async function lookForNews() {
  if (document.hidden || !one("#letters") || one("[name=q]").defaultValue) return;
  const { asks, state } = one("#mail-side").dataset;
  if ((await (await fetch(asks, { headers: asJSON })).json()) !== state) await refresh("letters", "mail-side");
}
const nextTime = () => {}; // without a connection
setInterval(() => lookForNews().catch(nextTime), 15_000);
document.addEventListener("visibilitychange", () => lookForNews().catch(nextTime));
setInterval(() => one("[data-runs]") && refresh("fetching", "mail-side").catch(nextTime), 2000);

const draft = one("#draft");
if (draft) {
  const status = one("[data-saved]");
  const known = all("#known option").map((option) => [option, option.value]);
  let changes = 0, saved = 0, saving = null, leaving = false;

  draft.addEventListener("input", ({ target }) => {
    changes++;
    leaving = false;
    status.textContent = "";
    if (!target.list) return;
    const before = target.value.match(/^.*, */)?.[0] ?? ""; // so that a second address is proposed, too
    for (const [option, address] of known) option.value = before + address;
  });

  // With attachments each saving would copy them: then the page asks before it is left.
  async function save() {
    const upTo = changes;
    const answer = await fetch(draft.action, {
      method: "POST", headers: asJSON, body: new FormData(draft), signal: AbortSignal.timeout(30_000),
    });
    const said = await answer.json();
    status.textContent = said.error ?? status.dataset.saved;
    if (!answer.ok) return;
    saved = upTo;
    draft.action = said;
    history.replaceState(null, "", said);
  }
  setInterval(() => {
    if (saved === changes || saving || leaving || one("#files").files.length || one("[name=keep]")) return;
    saving = save().catch(nextTime).finally(() => (saving = null));
  }, 10_000);

  draft.addEventListener("submit", (event) => {
    if (saving || leaving) event.preventDefault();
    if (saving) return saving.then(() => draft.requestSubmit(event.submitter));
    leaving = true;
  });
  addEventListener("pageshow", () => (leaving = false));
  document.addEventListener("unanswered", () => (leaving = false));
  addEventListener("beforeunload", (event) => saved !== changes && !leaving && event.preventDefault());
}

one("#import")?.addEventListener("submit", (event) => {
  event.preventDefault();
  const request = new XMLHttpRequest();
  const [box, bar, text, button] = [".transfer", "progress", "p", "button"].map((part) => one(`#import ${part}`));
  box.hidden = false;
  button.disabled = true;
  text.textContent = "";
  request.open("POST", event.target.action);
  request.setRequestHeader("Accept", asJSON.Accept);
  request.responseType = "json";
  request.upload.onprogress = ({ loaded, total }) => (bar.value = loaded / total);
  request.onloadend = () => {
    if (typeof request.response === "string") return location.assign(request.response);
    text.textContent = request.response?.error ?? text.dataset.broken;
    button.disabled = false;
  };
  request.send(new FormData(event.target));
});
