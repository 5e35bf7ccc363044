// Keeps the figures in .live new. When that fails they turn grey, and the page says so: an old green is no green.

const every = 4000; // ms between two questions
const patience = 8000; // for an answer
const trusted = 15000; // is the age up to which figures keep their colours

// update changes only what differs, so that the focus, open details and a screen reader's place stay.
function update(shown, fresh) {
  if (shown.nodeName !== fresh.nodeName) return shown.replaceWith(fresh);
  if (shown.isEqualNode(fresh)) return;
  if (shown.nodeType !== Node.ELEMENT_NODE) return void (shown.nodeValue = fresh.nodeValue);
  if (shown.nodeName === "DETAILS") fresh.open = shown.open;
  for (const name of shown.getAttributeNames()) if (!fresh.hasAttribute(name)) shown.removeAttribute(name);
  for (const { name, value } of fresh.attributes) shown.setAttribute(name, value);
  const [before, after] = [[...shown.childNodes], [...fresh.childNodes]];
  after.forEach((child, i) => (before[i] ? update(before[i], child) : shown.append(child)));
  for (const child of before.slice(after.length)) child.remove();
}

function watch(live) {
  const main = live.closest("main");
  const age = main.querySelector("[data-age]");
  const words = new Intl.RelativeTimeFormat(document.documentElement.lang);
  const from = live.dataset.from ?? location.href;
  let measured = Date.now(); // by the wall clock, which goes on while the device sleeps
  let asked = measured;
  let asking = false;
  let failed = false;

  function show() {
    const old = Date.now() - measured;
    const seconds = Math.max(1, Math.round(old / 1000));
    const ago = seconds < 120 ? words.format(-seconds, "second") : words.format(-Math.round(seconds / 60), "minute");
    age.textContent = age.dataset.age.replace("{1}", ago);
    main.classList.toggle("stale", failed || old > trusted);
    main.querySelector("[data-unreachable]").hidden = !failed;
  }

  async function tick() {
    show();
    if (asking || document.hidden || Math.abs(Date.now() - asked) < every) return;
    [asking, asked] = [true, Date.now()];
    try {
      const answer = await fetch(from, { signal: AbortSignal.timeout(patience) });
      if (!answer.ok) throw new Error(answer.statusText);
      const fresh = new DOMParser().parseFromString(await answer.text(), "text/html").querySelector(".live");
      if (!fresh) return location.replace(from.split("#")[0]); // the next step is due, or a login
      update(live, fresh);
      [measured, failed] = [asked, false];
    } catch {
      failed = true;
    }
    asking = false;
    show();
  }

  main.classList.add("watched");
  document.addEventListener("visibilitychange", tick);
  setInterval(tick, 1000);
  show();
}

document.querySelectorAll(".live").forEach(watch);
