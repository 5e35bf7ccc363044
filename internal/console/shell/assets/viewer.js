// The full-screen viewer, on PhotoSwipe. pictures.js loads it at the first click on a picture.

/**
 * What is used of PhotoSwipe's objects.
 * @typedef {{ width: number, height: number, resize(): void }} Slide
 * @typedef {{
 *   index: number, width: number, height: number, element?: HTMLImageElement, slide?: Slide, state: string,
 *   data: { src: string, isHEIC: boolean }, loadImage(isLazy: boolean): void,
 * }} Content
 * @typedef {{ content: Content, preventDefault(): void }} ContentEvent
 * @typedef {{
 *   currIndex: number, element: HTMLElement, ui: { registerElement(element: object): void },
 *   on(event: string, listener: (event: ContentEvent) => void): void,
 *   init(): void, destroy(): void,
 * }} Viewer
 * @typedef {new (options: object) => Viewer} ViewerClass
 */

/** @type {Promise<ViewerClass> | undefined} */
let library;
let isOpen = false;

/**
 * @param {DOMStringMap} settings
 * @returns {Promise<ViewerClass>}
 */
async function loadLibrary(settings) {
  const style = Object.assign(document.createElement("link"), { rel: "stylesheet", href: settings.sheet });
  const styled = new Promise((resolve, reject) => Object.assign(style, { onload: resolve, onerror: reject }));
  document.head.append(style);
  const [module] = await Promise.all([import(settings.module ?? ""), styled]);
  return module.default;
}

/**
 * Shows the picture of a link, among the others of its gallery.
 * @param {HTMLAnchorElement} first
 */
export async function openViewer(first) {
  const template = /** @type {HTMLTemplateElement} */ (document.getElementById("viewer"));
  const texts = template.dataset;
  library ??= loadLibrary(texts);
  const PhotoSwipe = await library;
  if (isOpen) return;
  isOpen = true;

  const gallery = first.closest("[data-gallery]");
  const links = gallery ? [...gallery.querySelectorAll("a")].filter((a) => a.dataset.picture) : [first];
  /** @param {string} name */
  const icon = (name) => template.content.querySelector(`[data-icon=${name}]`)?.innerHTML;
  const viewer = new PhotoSwipe({
    // Pages do not know the sizes of pictures. Each is taken to be as large as the window until it has come.
    dataSource: links.map((link) => ({
      src: link.dataset.picture, alt: link.dataset.name, width: innerWidth, height: innerHeight,
      isHEIC: link.querySelector("[data-heic]") !== null,
    })),
    index: links.indexOf(first), loop: false, preload: [1, 1], preloaderDelay: 300, counter: false, returnFocus: false,
    bgOpacity: 1, showHideAnimationType: "none", imageClickAction: "zoom", clickToCloseNonZoomable: false,
    wheelToZoom: true, errorMsg: texts.failed,
    closeTitle: texts.close, zoomTitle: texts.zoom, arrowPrevTitle: texts.previous, arrowNextTitle: texts.next,
    closeSVG: icon("close"), zoomSVG: icon("zoom"), arrowPrevSVG: icon("previous"), arrowNextSVG: icon("next"),
  });
  viewer.on("contentLoadImage", (event) => {
    const { content } = event;
    if (content.data.isHEIC) {
      event.preventDefault();
      loadHEIC(viewer, content);
    } else {
      content.element?.addEventListener("load", () => takeSize(content));
    }
  });
  viewer.on("uiRegister", () => {
    addCaption(viewer, links);
    /** @param {string} name */
    const button = (name) => ({ name, title: texts[name], html: icon(name) });
    addLink(viewer, button("download"), links, (a) => a.dataset.download);
    if (!first.target) addLink(viewer, button("details"), links, (a) => a.href); // else there is no page about it
  });
  const behind = [...document.body.children].filter((e) => !e.hasAttribute("inert"));
  viewer.on("destroy", () => {
    isOpen = false;
    for (const element of behind) element.removeAttribute("inert");
  });
  closeByBackButton(viewer, () => links[viewer.currIndex].focus());
  viewer.init();
  for (const element of behind) element.setAttribute("inert", "");
  viewer.element.setAttribute("aria-label", texts.title ?? "");
  viewer.element.setAttribute("aria-modal", "true");
  viewer.element.focus();
}

/**
 * Converts a picture, and then has the viewer load the result. The one on the screen goes before its neighbours.
 * @param {Viewer} viewer
 * @param {Content} content It loses its element when the viewer drops it.
 */
async function loadHEIC(viewer, content) {
  const { data } = content;
  content.state = "loading";
  const distance = () => content.element ? Math.abs(content.index - viewer.currIndex) : Infinity;
  const src = await import("./heic.js").then(({ showable }) => showable(data.src, distance)).catch(() => data.src);
  content.data = { ...data, src, isHEIC: false }; // a copy, so that the JPEG goes with the content
  content.loadImage(false);
}

/** @param {Content} content A picture that has just been loaded. */
function takeSize(content) {
  if (!content.element || !isOpen) return; // it was left behind while it loaded
  const size = { width: content.element.naturalWidth, height: content.element.naturalHeight };
  Object.assign(content, size);
  if (content.slide) Object.assign(content.slide, size).resize();
}

/**
 * @param {Viewer} viewer
 * @param {HTMLAnchorElement[]} links
 */
function addCaption(viewer, links) {
  const name = document.createElement("bdi");
  const position = document.createElement("small");
  viewer.on("change", () => {
    const { dataset } = links[viewer.currIndex];
    name.textContent = dataset.name ?? "";
    position.textContent = `${viewer.currIndex + 1} / ${links.length}`;
  });
  /** @param {HTMLElement} element */
  const onInit = (element) => {
    element.setAttribute("aria-live", "polite");
    element.append(name, position);
  };
  viewer.ui.registerElement({ name: "caption", order: 5, onInit });
}

/**
 * Adds a button that is a link.
 * @param {Viewer} viewer
 * @param {{ name: string, title?: string, html?: string }} button
 * @param {HTMLAnchorElement[]} links
 * @param {(link: HTMLAnchorElement) => string | undefined} target
 */
function addLink(viewer, button, links, target) {
  /** @param {HTMLAnchorElement} element */
  const onInit = (element) => {
    viewer.on("change", () => {
      element.href = target(links[viewer.currIndex]) ?? "";
    });
    if (button.name !== "details") return;
    element.addEventListener("click", (event) => {
      if (event.shiftKey || event.ctrlKey || event.metaKey) return;
      event.preventDefault();
      location.replace(element.href); // in place of the viewer's history entry, so that Back leads to the pictures
    });
  };
  viewer.ui.registerElement({ ...button, order: 12, isButton: true, tagName: "a", onInit });
}

/**
 * Gives the viewer an entry in the history, which goes when it is closed in another way.
 * @param {Viewer} viewer
 * @param {() => void} afterwards Runs when the viewer and its entry are gone.
 */
function closeByBackButton(viewer, afterwards) {
  let inHistory = true;
  history.pushState({ ...history.state, viewer: true }, "");
  addEventListener("popstate", () => {
    inHistory = false;
    if (isOpen) viewer.destroy();
    requestAnimationFrame(afterwards); // the browser restores the scroll position first
  }, { once: true });
  viewer.on("destroy", () => {
    if (inHistory) history.back();
  });
}
