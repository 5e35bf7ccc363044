// The text editor: saves without leaving the page, previews Markdown, and warns before unsaved text is lost.

import { post, toast } from "./ui.js";

const previewDelayMs = 400;

const form = /** @type {HTMLFormElement} */ (document.getElementById("editor"));
const text = /** @type {HTMLTextAreaElement} */ (document.getElementById("text"));
const etag = /** @type {HTMLInputElement} */ (form.elements.namedItem("etag"));
const preview = /** @type {HTMLIFrameElement | null} */ (document.getElementById("editor-preview"));
const statusLine = document.getElementById("editor-status");
const texts = form.dataset;

/** @type {string | null} the text that the file has; null: the page shows a text that was refused */
let savedText = "refused" in texts ? null : text.defaultValue;
let leaving = false; // the form itself is being sent
let saving = false;
let previewTimer = 0;

/** @param {string} message */
function showStatus(message) {
  if (statusLine && statusLine.textContent !== message) statusLine.textContent = message;
}

/**
 * Takes over what was saved. If she has typed on during a merge, her text lacks the others' edits, and so keeps
 * its base.
 * @param {{etag: string, merged?: string, message?: string}} answer
 * @param {string} sent
 */
function accept({ etag: savedTag, merged, message }, sent) {
  savedText = merged ?? sent;
  if (merged !== undefined) {
    toast(message ?? "");
    if (text.value !== sent) return;
    const before = sent.slice(0, text.selectionStart);
    const caret = merged.startsWith(before) ? before.length : Math.max(0, merged.length - sent.length + before.length);
    text.value = merged;
    text.setSelectionRange(caret, caret);
    updatePreview();
  }
  etag.value = savedTag;
}

// post of ui.js would leave for the login when the session has ended, and the text with it.
async function save() {
  const sent = text.value;
  const body = new URLSearchParams();
  for (const [name, value] of new FormData(form)) body.append(name, String(value));
  const request = { method: "POST", headers: { Accept: "application/json" }, body };
  const answer = await fetch(form.action, request).then((response) => response.json()).catch(() => null);
  if (answer?.conflict) {
    leaving = true;
    form.submit(); // which shows both versions
  } else if (answer?.etag) {
    accept(answer, sent);
    form.querySelector(".notice.bad")?.remove();
    showStatus((text.value === savedText ? texts.saved : texts.unsaved) ?? "");
  } else {
    toast(answer?.error ?? texts.failed);
  }
}

form.addEventListener("submit", async (event) => {
  leaving = "conflict" in texts;
  if (leaving) return;
  event.preventDefault();
  if (saving) return;
  saving = true;
  await save();
  saving = false;
});

addEventListener("keydown", (event) => {
  if (event.key !== "s" || !(event.ctrlKey || event.metaKey) || "conflict" in texts) return;
  event.preventDefault();
  form.requestSubmit();
});

addEventListener("beforeunload", (event) => {
  if (!leaving && text.value !== savedText) event.preventDefault();
});

async function updatePreview() {
  if (!preview || preview.hidden) return;
  const source = text.value;
  try {
    const { html } = await post(preview.dataset.action ?? "", { text: source });
    if (source === text.value) preview.srcdoc = html;
  } catch (error) {
    toast(/** @type {Error} */ (error).message);
  }
}

text.addEventListener("input", () => {
  showStatus(text.value === savedText ? "" : texts.unsaved ?? "");
  clearTimeout(previewTimer);
  previewTimer = setTimeout(updatePreview, previewDelayMs);
});

const viewButtons = /** @type {HTMLElement[]} */ ([...form.querySelectorAll("[data-view]")]);
for (const button of viewButtons) {
  button.addEventListener("click", () => {
    for (const other of viewButtons) other.setAttribute("aria-pressed", String(other === button));
    if (preview) preview.hidden = button.dataset.view !== "preview";
    updatePreview();
  });
}
