// Formats numbers, times and names for display.

export const SECOND = 1_000;
export const MINUTE = 60 * SECOND;
export const HOUR = 60 * MINUTE;

const NUMBERS = new Intl.NumberFormat("en");

/** @param {number} count */
export function number(count) {
  return NUMBERS.format(count);
}

/**
 * @param {number} count
 * @param {string} noun
 */
export function counted(count, noun) {
  return `${number(count)} ${count === 1 ? noun : `${noun.replace(/ry$/, "rie")}s`}`;
}

/** @param {number} millis */
export function span(millis) {
  const seconds = Math.max(0, Math.floor(millis / SECOND));
  const [minutes, hours, days] = [60, 3_600, 86_400].map((unit) => Math.floor(seconds / unit));
  if (days > 0) return both(days, "d", hours % 24, "h");
  if (hours > 0) return both(hours, "h", minutes % 60, "min");
  return minutes > 0 ? both(minutes, "min", minutes < 10 ? seconds % 60 : 0, "s") : `${seconds}\u00a0s`;
}

/** @type {(large: number, unit: string, small: number, smallUnit: string) => string} */
const both = (large, unit, small, smallUnit) =>
  `${large}\u00a0${unit}${small > 0 ? `\u00a0${small}\u00a0${smallUnit}` : ""}`;

/** @param {number} value */
const twoDigits = (value) => String(value).padStart(2, "0");

/** The time of day in the browser's time zone. @param {number} time */
export function clock(time) {
  const date = new Date(time);
  return [date.getHours(), date.getMinutes(), date.getSeconds()].map(twoDigits).join(":");
}

/** @param {number} time */
export function dateAndClock(time) {
  const date = new Date(time);
  return `${date.getFullYear()}-${twoDigits(date.getMonth() + 1)}-${twoDigits(date.getDate())} ${clock(time)}`;
}

/** Removes terminal colour escape sequences. @param {string} text */
export function withoutColours(text) {
  const [first, ...others] = text.split("\u001b[");
  const plain = others.map((piece) => /^[\d;:]*[mK](.*)/s.exec(piece)?.[1] ?? `\u001b[${piece}`);
  return first + plain.join("");
}

/** @param {number} perSecond */
export function rate(perSecond) {
  return `${perSecond >= 10 || perSecond === 0 ? number(Math.round(perSecond)) : perSecond.toFixed(1)}/s`;
}

/**
 * Formats numbers as ranges, such as `0–3, 7`. Only the first few ranges are shown.
 * @param {readonly number[]} numbers
 */
export function ranges(numbers, most = 8) {
  /** @type {[number, number][]} */
  const runs = [];
  for (const value of Uint32Array.from(numbers).toSorted()) {
    const last = runs.at(-1);
    if (last && last[1] + 1 === value) last[1] = value;
    else if (runs.push([value, value]) > most) break;
  }
  const texts = runs.slice(0, most).map(([first, last]) => (first === last ? first : `${first}–${last}`));
  return texts.join(", ") + (runs.length > most ? ", …" : "");
}

/**
 * Sorts `box-2` before `box-10`. `Intl.Collator` would take too long for 10,000 names.
 * @param {Iterable<string>} names
 */
export function sorted(names) {
  const keyed = Array.from(names, (name) => [
    name.replace(/\d+/g, (digits) => digits.padStart(12, "0")),
    name,
  ]);
  return keyed.toSorted(([one], [other]) => (one < other ? -1 : 1)).map(([, name]) => name);
}

/**
 * Shortens `name` to `most` letters. It keeps the places at which the name departs from the `others`.
 * @param {string} name
 * @param {readonly string[]} others
 * @param {number} most
 */
export function abbreviate(name, others, most) {
  if (name.length <= most) return name;
  const letters = Array.from(name);
  /** @param {string[]} other */
  const forkFrom = (other) =>
    letters.findIndex((letter, at) => letter !== other[at] || at === letters.length - 1);
  const forks = [...new Set(others.filter((it) => it !== name).map((it) => forkFrom(Array.from(it))))];
  const distances = letters.map((_, at) =>
    Math.min(...(forks.length > 0 ? forks : [0]).map((it) => Math.abs(at - it))),
  );
  for (let reach = most; reach >= 0; reach -= 1) {
    const kept = letters.map((letter, at) => (distances[at] <= reach ? letter : "…"));
    const text = kept.join("").replace(/…+/g, "…");
    if (text.length <= most) return text;
  }
  return `…${letters.slice(1 - Math.max(2, most)).join("")}`;
}

/** The machine of a node named `MACHINE/TASK`. @param {string} node */
export function machineOf(node) {
  return node.split("/", 1)[0] || node;
}

/**
 * Whether `node` is `machine` itself, or one of its processes.
 * @param {string} node
 * @param {string} machine
 */
export function isOf(node, machine) {
  return node === machine || node.startsWith(`${machine}/`);
}

/**
 * Returns a predicate that matches texts containing every word of `query`, ignoring case.
 * @param {string} query
 * @returns {(text: string) => boolean}
 */
export function matcher(query) {
  const words = query.toLowerCase().split(/\s+/).filter(Boolean);
  return (text) => {
    const lower = text.toLowerCase();
    return words.every((word) => lower.includes(word));
  };
}

/**
 * The first few of these partitions: their names if they have any, else ranges of numbers.
 * @param {number[]} numbers
 * @param {{names: Record<number, string>} | undefined} named
 * @param {number} most
 */
export function partitionList(numbers, named, most) {
  if (!named) return ranges(numbers, most);
  const names = sorted(numbers.flatMap((it) => named.names[it] ?? []));
  return names.slice(0, most).join(", ") + (names.length > most ? ", …" : "");
}
