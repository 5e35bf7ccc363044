// Loads thumbnails as they come into view, and opens the viewer: see pages/pictures.html.

/** How many thumbnails load at a time. New ones are decoded in turn, and what was scrolled past need not be. */
const maxLoading = 6;
const maxAttempts = 4;

/** @type {Set<HTMLImageElement>} Thumbnails that are near the screen, and not asked for yet. */
const wanted = new Set();
/** @type {WeakSet<HTMLImageElement>} */
const started = new WeakSet();
let loading = 0;

// A hidden thumbnail has no box, so its parent is watched.
const nearScreen = new IntersectionObserver((entries) => {
  for (const { target, isIntersecting } of entries) {
    const image = target.querySelector("img.thumbnail:not(.requested)");
    if (!(image instanceof HTMLImageElement) || started.has(image)) nearScreen.unobserve(target);
    else if (isIntersecting) wanted.add(image);
    else wanted.delete(image);
  }
  loadWanted();
}, { rootMargin: "120px" });

function loadWanted() {
  for (const image of wanted) {
    if (loading >= maxLoading) return;
    wanted.delete(image);
    started.add(image);
    loading++;
    load(image).finally(() => {
      loading--;
      loadWanted();
    });
  }
}

/**
 * Shows a thumbnail. It asks again after a failure, since a busy node refuses some.
 * @param {HTMLImageElement} image
 */
async function load(image) {
  if ("heic" in image.dataset) await convert(image);
  const source = image.src;
  image.loading = "eager";
  image.classList.add("requested");
  for (let attempt = 1; attempt < maxAttempts; attempt++) {
    if (await hasLoaded(image)) return;
    await new Promise((resolve) => setTimeout(resolve, attempt * 1500));
    image.src = source;
  }
}

/**
 * Replaces a HEIC picture that has not been loaded by a JPEG. If that fails, the server's answer to the browser stays.
 * @param {HTMLImageElement} image
 */
async function convert(image) {
  const source = image.src;
  image.src = await import("./heic.js").then(({ showable }) => showable(source)).catch(() => source);
}

/**
 * @param {HTMLImageElement} image
 * @returns {Promise<boolean>}
 */
function hasLoaded(image) {
  return new Promise((resolve) => {
    if (image.complete) resolve(image.naturalWidth > 0);
    image.onload = () => resolve(true);
    image.onerror = () => resolve(false);
  });
}

function watchThumbnails() {
  for (const image of document.querySelectorAll("img.thumbnail:not(.requested)")) {
    if (image.parentElement) nearScreen.observe(image.parentElement);
  }
}

const preview = document.querySelector("img.preview[data-heic]");
if (preview instanceof HTMLImageElement) convert(preview).then(() => preview.classList.add("requested"));

watchThumbnails();
new MutationObserver(watchThumbnails).observe(document.body, { childList: true, subtree: true });

// On the window, so that the page's own handlers come first and can keep the click.
window.addEventListener("click", (event) => {
  const link = event.target instanceof Element && event.target.closest("a[data-picture]");
  if (!(link instanceof HTMLAnchorElement) || event.defaultPrevented) return;
  if (event.shiftKey || event.ctrlKey || event.metaKey || event.altKey) return;
  event.preventDefault();
  import("./viewer.js").then(({ openViewer }) => openViewer(link)).catch(() => location.assign(link.href));
});
