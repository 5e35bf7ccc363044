// Converts HEIC pictures to JPEG, one at a time, in heic-worker.js. See docs/reference/pictures.md.

const maxAttempts = 4;
const decodeTimeoutMs = 60_000;
/** A worker never gives memory back, so it ends when it has had nothing to do for so long. */
const idleTimeoutMs = 10_000;

/** @typedef {{ file: Blob, distance: () => number, resolve: (url: string | null) => void }} Job */

/** @type {Job[]} */
const waiting = [];
/** @type {Worker | undefined} */
let worker;
let isBusy = false;
let idleTimer = 0;

/**
 * Fetches a picture, and returns a URL under which this browser can show it. That is the picture's own URL if the
 * server sends another format, or if it cannot be converted: the server then answers an image element with an icon.
 * @param {string} url
 * @param {() => number} distance The nearest picture is converted first, and none at infinity.
 * @returns {Promise<string>}
 */
export async function showable(url, distance = () => 0.5) {
  const file = await download(url);
  if (file?.type !== "image/heic") return url;
  /** @type {Promise<string | null>} */
  const converted = new Promise((resolve) => waiting.push({ file, distance, resolve }));
  convertWaiting();
  return await converted ?? url;
}

/**
 * Asks again after a failure, since a busy node refuses some requests.
 * @param {string} url
 * @returns {Promise<Blob | null>}
 */
async function download(url) {
  for (let attempt = 1; ; attempt++) {
    const file = await fetch(url, { headers: { Accept: "image/heic, image/*" }, credentials: "omit" })
      .then((response) => response.ok ? response.blob() : null).catch(() => null);
    if (file || attempt === maxAttempts) return file;
    await new Promise((resolve) => setTimeout(resolve, attempt * 1500));
  }
}

async function convertWaiting() {
  if (isBusy) return;
  isBusy = true;
  clearTimeout(idleTimer);
  while (waiting.length > 0) {
    const job = waiting.reduce((nearest, other) => other.distance() < nearest.distance() ? other : nearest);
    waiting.splice(waiting.indexOf(job), 1);
    job.resolve(job.distance() === Infinity ? null : await convert(job.file).catch(endWorker));
  }
  isBusy = false;
  idleTimer = setTimeout(endWorker, idleTimeoutMs);
}

/**
 * @param {Blob} file
 * @returns {Promise<string>} A data URL.
 */
function convert(file) {
  let timer = 0;
  /** @type {Promise<string>} */
  const answer = new Promise((resolve, reject) => {
    timer = setTimeout(reject, decodeTimeoutMs);
    worker ??= new Worker(new URL("./heic-worker.js", import.meta.url));
    worker.onmessage = ({ data }) => data ? resolve(data) : reject();
    worker.onerror = reject;
    worker.postMessage(file);
  });
  return answer.finally(() => clearTimeout(timer));
}

/**
 * Ends the worker, so that a damaged file leaves nothing behind for the next one.
 * @returns {null}
 */
function endWorker() {
  worker?.terminate();
  worker = undefined;
  return null;
}
