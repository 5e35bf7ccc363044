// Draws a PDF file with PDF.js. It runs in a sandboxed frame that has no origin, so a file that breaks PDF.js reaches
// neither the console nor other files. Scripts and links in the file are ignored.

/** Pages are drawn finer than the screen, so that pinching to zoom keeps them readable. */
const oversampling = 1.5;
/** Phones refuse larger canvases, or run out of memory. */
const maxCanvasPixels = 5_000_000;
/** The pages after these are not offered: a file can claim any number. */
const maxPages = 5000;

/** What PDF.js asks for by name: decoders for scans, and the two standard fonts that systems lack. */
const resources = new Map([
  ["jbig2.wasm", "./pdfjs-jbig2.wasm.gz"],
  ["openjpeg.wasm", "./pdfjs-openjpeg.wasm.gz"],
  ["FoxitSymbol.pfb", "./pdfjs-FoxitSymbol.pfb.gz"],
  ["FoxitDingbats.pfb", "./pdfjs-FoxitDingbats.pfb.gz"],
]);

/** @param {string} path */
const assetURL = (path) => new URL(path, import.meta.url).href;

class ResourceLoader {
  /** @param {{ filename: string }} request */
  async fetch({ filename }) {
    const path = resources.get(filename);
    if (!path) throw new Error(`${filename} is not included`);
    return new Uint8Array(await (await fetch(assetURL(path))).arrayBuffer());
  }
}

/**
 * Starts the worker of PDF.js. Its own way needs a module worker, which Chromium refuses to a page without an origin.
 * @param {string} url
 * @returns {Promise<Worker | null>} null: PDF.js has to work in this thread.
 */
function startWorker(url) {
  const source = `import(${JSON.stringify(url)}).catch(() => postMessage(null));`;
  const worker = new Worker(URL.createObjectURL(new Blob([source], { type: "text/javascript" })));
  return new Promise((resolve) => {
    worker.addEventListener("message", ({ data }) => resolve(data ? worker : null), { once: true });
    worker.addEventListener("error", () => resolve(null), { once: true });
  });
}

/**
 * Shows one of the page's messages, or none.
 * @param {string} id
 */
function showMessage(id) {
  for (const message of document.querySelectorAll("p")) message.hidden = message.id !== id;
}

/**
 * Draws a page into its box, with invisible text above it for selecting, finding and screen readers.
 * @param {any} pdfjs
 * @param {any} page
 * @param {HTMLElement} box
 * @param {HTMLCanvasElement} canvas
 */
async function drawPage(pdfjs, page, box, canvas) {
  const natural = page.getViewport({ scale: 1 });
  box.style.aspectRatio = `${natural.width} / ${natural.height}`;
  box.style.setProperty("--page-width", String(natural.width));
  const scale = Math.min(box.clientWidth * devicePixelRatio * oversampling / natural.width,
    Math.sqrt(maxCanvasPixels / (natural.width * natural.height)));
  const viewport = page.getViewport({ scale });
  canvas.width = viewport.width;
  canvas.height = viewport.height;
  await page.render({ canvas, viewport }).promise;
  if (canvas.isConnected) {
    const container = box.appendChild(document.createElement("div"));
    container.className = "text-layer";
    await new pdfjs.TextLayer({ textContentSource: page.streamTextContent(), container, viewport: natural }).render();
  }
  page.cleanup();
}

/** @param {HTMLElement} pages */
async function showFile(pages) {
  const workerURL = assetURL("./pdfjs-worker.min.js.gz");
  const [pdfjs, worker] = await Promise.all([import(assetURL("./pdfjs.min.js.gz")), startWorker(workerURL)]);
  pdfjs.GlobalWorkerOptions.workerSrc = workerURL;
  pdfjs.GlobalWorkerOptions.workerPort = worker;
  const file = await pdfjs.getDocument({
    url: new URL(pages.dataset.file ?? "", location.href).href, BinaryDataFactory: ResourceLoader,
    disableAutoFetch: true, disableStream: true, rangeChunkSize: 512 * 1024,
  }).promise;

  // Only the pages near the screen are drawn, so a long file takes no more memory than a short one.
  const nearScreen = new IntersectionObserver((changes) => {
    for (const { target: box, isIntersecting } of changes) {
      box.replaceChildren();
      if (!isIntersecting || !(box instanceof HTMLElement)) continue;
      const canvas = box.appendChild(document.createElement("canvas"));
      file.getPage(Number(box.dataset.number))
        .then((/** @type {any} */ page) => canvas.isConnected && drawPage(pdfjs, page, box, canvas))
        .catch(() => canvas.replaceWith(pages.dataset.pageFailed ?? ""));
    }
  }, { root: document, rootMargin: "100% 0px" });

  const { width, height } = (await file.getPage(1)).getViewport({ scale: 1 });
  for (let number = 1; number <= Math.min(file.numPages, maxPages); number++) {
    const box = pages.appendChild(document.createElement("section"));
    box.dataset.number = String(number);
    box.dataset.label = `${number} / ${file.numPages}`;
    box.style.aspectRatio = `${width} / ${height}`;
    nearScreen.observe(box);
  }
  new ResizeObserver(() => pages.style.setProperty("--box-width", String(pages.clientWidth))).observe(pages);
}

const pages = document.querySelector("main");
if (pages) {
  showFile(pages).then(() => showMessage(""),
    (error) => showMessage(error?.name === "PasswordException" ? "encrypted" : "failed"));
}
