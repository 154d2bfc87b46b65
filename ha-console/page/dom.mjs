// Describes elements as data, and updates the document to match.
//
// Strings only become text nodes or attribute values, so text from the store cannot become markup.
// Elements are reused where possible, which preserves focus and selection.

/**
 * @typedef {Record<string, string | number | boolean | null | undefined | ((event: any) => unknown)>} Props
 * @typedef {{tag: string, props: Props, children: (View | string)[]}} View
 * @typedef {View | string | number | false | null | undefined | Children} Child
 * @typedef {readonly Child[]} Children
 */

const SVG = "http://www.w3.org/2000/svg";

/** Invisible and direction-changing characters, except line breaks, tabs and emoji joiners. */
const HIDDEN = /(?![\n\t\u200c\u200d])[\p{Cc}\p{Cf}]/gu;

/** @type {WeakMap<Node, View>} */
const shown = new WeakMap();

/** `draw` calls, deferred until their elements are in the document. @type {(() => unknown)[]} */
const drawings = [];

/**
 * Describes an element. `selector` is its tag and its classes, such as `td.number`.
 * The property `key` keeps an element with its row when rows move.
 * @param {string} selector
 * @param {Props | null} [props]
 * @param {Children} children
 * @returns {View}
 */
export function h(selector, props, ...children) {
  const [tag, ...classes] = selector.split(".");
  if (props?.class) classes.push(String(props.class));
  return { tag, props: { ...props, class: classes.join(" ") || null }, children: flatten(children, []) };
}

/**
 * @param {Children} children
 * @param {(View | string)[]} flat
 */
function flatten(children, flat) {
  for (const child of children) {
    if (child === null || child === undefined || child === false || child === "") continue;
    if (typeof child !== "object") flat.push(visible(String(child)));
    else if ("tag" in child) flat.push(child);
    else flatten(child, flat);
  }
  return flat;
}

/** @param {string} text */
export function visible(text) {
  return text.replace(HIDDEN, (hidden) => `\\u{${hidden.codePointAt(0)?.toString(16)}}`);
}

/**
 * Makes `children` the content of `parent`.
 * @param {Element} parent
 * @param {Children} children
 */
export function render(parent, ...children) {
  patchChildren(parent, flatten(children, []));
  for (const draw of drawings.splice(0)) draw();
}

/**
 * @param {Element} parent
 * @param {(View | string)[]} children
 */
function patchChildren(parent, children) {
  const old = new Map(
    Array.from(
      parent.childNodes,
      withIdentity((node) => shown.get(node) ?? ""),
    ),
  );
  const wanted = children.map(withIdentity((child) => child));
  const kept = new Set(wanted.map(([identity]) => identity));
  for (const [identity, node] of old) if (!kept.has(identity)) node.remove();
  let next = parent.firstChild;
  for (const [identity, child] of wanted) {
    const node = old.get(identity) ?? create(parent, child);
    // Fill a new element before inserting it, so that the document changes only once.
    if (typeof child !== "string") patch(/** @type {Element} */ (node), child);
    else if (node.nodeValue !== child) node.nodeValue = child;
    if (node === next) next = next.nextSibling;
    else parent.insertBefore(node, next);
  }
}

/**
 * Pairs each sibling with its identity: tag, key, and index among equal siblings.
 * @template T
 * @param {(sibling: T) => View | string} viewOf
 * @returns {(sibling: T) => [string, T]}
 */
function withIdentity(viewOf) {
  /** @type {Map<string, number>} */
  const counts = new Map();
  return (sibling) => {
    const view = viewOf(sibling);
    const name = typeof view === "string" ? "" : `${view.tag} ${view.props.key ?? ""}`;
    const count = (counts.get(name) ?? 0) + 1;
    counts.set(name, count);
    return [`${count} ${name}`, sibling];
  };
}

/**
 * @param {Element} parent
 * @param {View | string} child
 */
function create(parent, child) {
  if (typeof child === "string") return document.createTextNode(child);
  const isDrawing = child.tag === "svg" || parent.namespaceURI === SVG;
  return isDrawing ? document.createElementNS(SVG, child.tag) : document.createElement(child.tag);
}

/**
 * @param {Element} element
 * @param {View} view
 */
function patch(element, view) {
  const before = shown.get(element);
  if (before === view) return;
  shown.set(element, view);
  for (const name of Object.keys({ ...before?.props, ...view.props })) {
    if (view.props[name] !== before?.props[name]) setProperty(element, name, view.props[name]);
  }
  patchChildren(element, view.children);
  const { draw } = view.props;
  if (typeof draw === "function") drawings.push(() => draw(element));
}

/**
 * @param {Element} element
 * @param {string} name
 * @param {Props[string]} value
 */
function setProperty(element, name, value) {
  if (name === "key" || name === "draw") return;
  if (name.startsWith("on")) Reflect.set(element, name, typeof value === "function" ? value : null);
  // The content security policy forbids the `style` attribute, but allows this.
  else if (name === "style") /** @type {HTMLElement} */ (element).style.cssText = String(value ?? "");
  else if (name === "checked") Reflect.set(element, name, Boolean(value));
  else if (name === "value") Reflect.set(element, name, value ?? "");
  else if (value === null || value === undefined || value === false) element.removeAttribute(name);
  else element.setAttribute(name, value === true ? "" : String(value));
}
