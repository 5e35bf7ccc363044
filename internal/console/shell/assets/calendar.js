// What makes the calendar quicker to use. Without it, times are in UTC, a week is a list, and forms move events.

const all = (selector, within = document) => [...within.querySelectorAll(selector)];
const clock = (minutes) => new Date(minutes * 60_000).toISOString().slice(11, 16);

// The pages tell times in the zone of this browser.
const zone = `grange-zone=${Intl.DateTimeFormat().resolvedOptions().timeZone}`;
const told = () => document.cookie.split("; ").includes(zone);
if (!told()) {
  document.cookie = `${zone}; path=/; max-age=31536000; samesite=lax`;
  if (told() && location.pathname.startsWith("/calendar") && !document.querySelector("[role=alert]")) location.reload();
}
document.getElementById("zones")?.append(...Intl.supportedValuesOf("timeZone").map((name) => new Option(name)));

for (const slot of all(".slot")) slot.style.setProperty("--color", slot.querySelector("circle").getAttribute("fill"));

// On a wide screen, the days of a week have hours.
const week = document.querySelector(".as-week");
const firstHour = Math.min(7, ...all("[data-from]").map((slot) => Math.floor(slot.dataset.from / 60)));
if (week) {
  week.classList.add("timed");
  for (const day of week.children) {
    const hours = Object.assign(document.createElement("div"), { className: "hours" });
    for (let h = firstHour; h < 24; h++) hours.appendChild(document.createElement("div")).dataset.hour = clock(h * 60);
    hours.append(...arranged(all("[data-from]", day)));
    hours.addEventListener("click", ({ target }) => {
      if (target.dataset.hour) location.assign(`${day.querySelector(".date").href}&time=${target.dataset.hour}`);
    });
    day.append(hours);
  }
}

// arranged puts events that overlap side by side.
function arranged(slots) {
  let lanes = []; // until when each is taken
  const placed = slots.map((slot) => {
    const from = Number(slot.dataset.from);
    const to = Math.max(slot.dataset.to, from + 36);
    if (lanes.every((until) => until <= from)) lanes = [];
    const lane = [...lanes, 0].findIndex((until) => until <= from);
    lanes[lane] = to;
    return { slot, from, to, lane, lanes };
  });
  for (const { slot, from, to, lane, lanes } of placed) {
    const place = { from: from / 60 - firstHour, length: (to - from) / 60, lane, lanes: lanes.length };
    for (const [name, value] of Object.entries(place)) slot.style.setProperty(`--${name}`, value);
  }
  return slots;
}

// An event is moved by dragging it.
let dragged, grip;
document.addEventListener("dragstart", ({ target, clientY }) => {
  dragged = target.closest?.(".slot[draggable=true]");
  grip = clientY - dragged?.getBoundingClientRect().top;
});
document.addEventListener("dragend", () => (dragged = null));
for (const day of all("[data-day]")) {
  day.addEventListener("dragleave", () => day.classList.remove("over"));
  day.addEventListener("dragover", (e) => {
    if (!dragged) return;
    e.preventDefault();
    day.classList.add("over");
  });
  day.addEventListener("drop", (e) => {
    if (!dragged) return;
    e.preventDefault();
    const form = document.getElementById("move");
    const box = e.target.closest(".hours")?.getBoundingClientRect();
    if (box && getComputedStyle(dragged).position === "absolute") {
      const hour = firstHour + ((e.clientY - grip - box.top) / box.height) * (24 - firstHour);
      form.time.value = clock(Math.min(95, Math.max(0, Math.round(hour * 4))) * 15);
    }
    form.day.value = day.dataset.day;
    form.etag.value = dragged.dataset.etag;
    form.action += `&${dragged.search.slice(1)}`;
    form.submit();
  });
}

// The end follows the beginning, and names are proposed for each guest.
const fields = document.getElementById("event")?.elements;
if (fields) {
  const at = (which) => Date.parse(`${fields[`${which}day`].value}T${fields[`${which}time`].value}Z`);
  let length = at("end-") - at("");
  fields.day.form.addEventListener("change", ({ target }) => {
    if (Number.isNaN(at(""))) return;
    if (target.name.startsWith("end-")) length = at("end-") - at("") || 0;
    if (target !== fields.day && target !== fields.time) return;
    [fields["end-day"].value, fields["end-time"].value] = new Date(at("") + length).toISOString().slice(0, 16).split("T");
  });
  const names = all("#known option").map((option) => [option, option.value]);
  fields.guests.addEventListener("input", ({ target }) => {
    const before = target.value.replace(/[^, ]*$/, "");
    for (const [option, name] of names) option.value = before + name;
  });
}
