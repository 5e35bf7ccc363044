// Notices that the server cannot be reached or is cut off, says so, and goes on when it is back.
// Links and forms wait meanwhile. A form that got no answer may have arrived, so only the reader sends it again.

/** @typedef {"up" | "cutOff" | "down"} ServerState */
/** @typedef {{ go: () => void, needsMajority: boolean }} HeldAction */
/** @typedef {{ name: string, value: string, checked: boolean }} SavedField */
/** @typedef {{ page: string, form: number, person: string, at: number, failed?: boolean, fields: SavedField[] }} Draft */

const pingTimeoutMs = 5000;
const pingPauseMs = 3000;
const answerExpectedMs = 2000;
const draftLifetimeMs = 60 * 60 * 1000;
const draftKey = "grange-unsent-form";

const notice = /** @type {HTMLElement} */ (document.getElementById("connection"));
const texts = notice.dataset;
const cancelButton = /** @type {HTMLButtonElement} */ (notice.querySelector("button"));

/** @type {ServerState} */
let state = "up";
/** @type {HeldAction | null} */
let held = null;
/** @type {Promise<ServerState> | null} */
let pinging = null;
let lastPing = Date.now();
let unanswered = false; // a form went out, and nobody knows whether it arrived
let recovering = false;
let watchdog = 0;

/** @param {(string | false | null | undefined)[]} sentences */
function say(...sentences) {
  const text = sentences.filter(Boolean).join(" ");
  const line = /** @type {HTMLElement} */ (notice.firstElementChild);
  if (line.textContent !== text) line.textContent = text;
  notice.hidden = !text;
  cancelButton.hidden = !held;
}

function showState() {
  const explainedByPage = state === "cutOff" && !held && document.querySelector("[data-stale], [data-retry]");
  say(state !== "up" && !explainedByPage && texts[state], held?.needsMajority && texts.held, unanswered && texts.unknown);
}

/** @param {number} ms */
const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

function ping() {
  return (pinging ??= fetch("/ping", { cache: "no-store", signal: AbortSignal.timeout(pingTimeoutMs) })
    .then(({ ok, status }) => (ok ? "up" : status === 503 ? "cutOff" : "down"), () => "down")
    .then((found) => {
      pinging = null;
      lastPing = Date.now();
      return /** @type {ServerState} */ (found);
    }));
}

/** @param {HeldAction} action */
const canGo = (action) => state === "up" || (state === "cutOff" && !action.needsMajority);

/**
 * Asks again until the server is up, and lets the held action go as soon as it can.
 * @param {ServerState} found
 */
async function recover(found) {
  state = found;
  showState();
  if (recovering) return;
  recovering = true;
  while (state !== "up") {
    await pause(pingPauseMs);
    if (document.hidden && !held) continue;
    state = await ping();
    const ready = held && canGo(held) ? held : null;
    if (ready) held = null;
    showState();
    ready?.go();
  }
  recovering = false;
}

/** Pings while the reader is active, so that a failure is known early. */
async function check() {
  if (recovering || pinging || document.hidden || Date.now() - lastPing < pingPauseMs) return;
  // One lost request proves nothing: the browser also aborts it when it leaves the page.
  if ((await ping()) !== "up") await recover(await ping());
}

/**
 * Holds an action back if the server cannot take it now, and says whether it did.
 * @param {Event} event
 * @param {HeldAction} action
 */
function holdBack(event, action) {
  held = canGo(action) ? null : action;
  if (held) {
    event.preventDefault();
    event.stopPropagation();
    showState();
  }
  return held !== null;
}

/**
 * Gives up a navigation whose connection is dead, before the browser replaces the page with its own error.
 * @param {HeldAction | null} repeat null: it is not safe to repeat
 */
function expectAnswer(repeat) {
  clearTimeout(watchdog);
  watchdog = setTimeout(async () => {
    if ((await ping()) !== "down") return;
    window.stop();
    held = repeat;
    unanswered ||= !repeat;
    document.dispatchEvent(new Event("unanswered"));
    await recover("down");
  }, answerExpectedMs);
}

/** @param {HTMLFormElement} form */
const pathOf = (form) => new URL(form.getAttribute("action") ?? "", location.href).pathname;

/** @param {HTMLFormElement} form */
const isPost = (form) => form.getAttribute("method") === "post";

/** @param {SubmitEvent} event */
function submission({ target, submitter }) {
  const form = /** @type {HTMLFormElement} */ (target);
  const needsMajority = isPost(form) && !/^\/(login|logout|language)\b/.test(pathOf(form));
  return { go: () => form.requestSubmit(submitter), needsMajority };
}

/**
 * The fields of a form that may be stored: no password, code, secret or file.
 * @param {HTMLFormElement} form
 */
function storableFields(form) {
  const secret = /password|passphrase|secret|token|code|recovery|^(key|present)$/;
  return /** @type {HTMLInputElement[]} */ ([...form.elements]).filter((field) =>
    field.name && field.matches("input, textarea, select") && !/^(password|hidden|file|submit)$/.test(field.type) &&
    !secret.test(field.name) && !secret.test(field.autocomplete) && !field.closest(".reveal"));
}

/** @param {Draft | null} draft */
function storeDraft(draft) {
  try {
    if (draft) sessionStorage.setItem(draftKey, JSON.stringify(draft));
    else sessionStorage.removeItem(draftKey);
  } catch {
    // Storage is off or full.
  }
}

/** @returns {Draft | null} */
function loadDraft() {
  try {
    const draft = JSON.parse(sessionStorage.getItem(draftKey) ?? "null");
    return draft && Date.now() - draft.at < draftLifetimeMs ? draft : null;
  } catch {
    return null;
  }
}

const thisPage = () => location.pathname + location.search;

/** @param {HTMLFormElement} form */
function saveDraft(form) {
  const fields = storableFields(form).map(({ name, value, checked }) => ({ name, value, checked }));
  const person = texts.person ?? "";
  storeDraft({ page: thisPage(), form: [...document.forms].indexOf(form), person, at: Date.now(), fields });
}

/** @param {Draft} draft */
function restoreDraft(draft) {
  const form = document.forms[draft.form];
  if (!form || !draft.fields.length) return;
  const left = [...draft.fields];
  for (const field of storableFields(form)) {
    const isChoice = field.type === "checkbox" || field.type === "radio";
    const at = left.findIndex(({ name, value }) => name === field.name && (!isChoice || value === field.value));
    if (at < 0) continue;
    const [saved] = left.splice(at, 1);
    if (isChoice) field.checked = saved.checked;
    else field.value = saved.value;
  }
  form.dispatchEvent(new Event("input"));
  say(texts.restored);
}

/** Keeps the draft of a form that failed until its page is shown again, and deletes any other. */
function takeUpDraft() {
  const draft = loadDraft();
  if (draft && (document.querySelector("[data-retry]") || location.pathname.startsWith("/login"))) {
    storeDraft({ ...draft, failed: true });
    return;
  }
  storeDraft(null);
  const [navigation] = /** @type {PerformanceNavigationTiming[]} */ (performance.getEntriesByType("navigation"));
  const wanted = draft?.failed || navigation?.type === "back_forward";
  if (draft && wanted && draft.person === texts.person && draft.page === thisPage()) restoreDraft(draft);
}

/**
 * Leaves the page of a 503 when the server is up. No form is sent again.
 * @param {HTMLElement} errorPage
 */
async function retryFrom(errorPage) {
  const isForm = errorPage.dataset.retry === "form";
  const draft = loadDraft();
  if (isForm && !draft) return;
  errorPage.hidden = false;
  await pause(pingPauseMs);
  await recover(await ping());
  if (isForm && draft) location.replace(draft.page);
  else location.reload();
}

addEventListener("submit", (event) => holdBack(event, submission(event)), { capture: true });
addEventListener("submit", (event) => {
  const form = /** @type {HTMLFormElement} */ (event.target);
  if (event.defaultPrevented) return;
  unanswered = false;
  showState();
  const action = submission(event);
  if (action.needsMajority) saveDraft(form);
  else if (pathOf(form) === "/logout") storeDraft(null);
  const inputs = /** @type {HTMLInputElement[]} */ ([...form.elements]);
  if (inputs.some((field) => field.files?.length)) return; // an upload may leave no room for a ping
  const repeatable = !action.needsMajority && pathOf(form) !== "/login/code"; // a code is good once
  expectAnswer(repeatable ? action : null);
});

addEventListener("click", (event) => {
  const link = /** @type {Element} */ (event.target).closest?.("a[href]");
  const modified = event.ctrlKey || event.metaKey || event.shiftKey || event.altKey;
  if (!(link instanceof HTMLAnchorElement) || event.defaultPrevented || modified) return;
  const inPage = link.hash && link.pathname + link.search === thisPage();
  if (link.origin !== location.origin || link.target || link.hasAttribute("download") || inPage) return;
  const action = { go: () => link.click(), needsMajority: false };
  if (!holdBack(event, action)) expectAnswer(action);
});

function cancelHeld() {
  if (!held) return;
  held = null;
  showState();
}
cancelButton.addEventListener("click", cancelHeld);
addEventListener("input", cancelHeld); // what is being edited must not leave by itself
for (const sign of ["input", "pointermove", "focusin", "online"]) addEventListener(sign, check);
document.addEventListener("visibilitychange", check);
addEventListener("pagehide", () => clearTimeout(watchdog));

takeUpDraft();
const errorPage = /** @type {HTMLElement | null} */ (document.querySelector("[data-retry]"));
if (errorPage) retryFrom(errorPage);
