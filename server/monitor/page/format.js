// Formats numbers and builds elements. Text from the server enters the page only through element(),
// which never interprets it as HTML.
"use strict";

function element(tag, text = "", className = "") {
  const made = document.createElement(tag);
  made.textContent = text;
  if (className) made.className = className;
  return made;
}

const format = {
  // Shows three significant digits, in the largest of the [size, name] units that fits.
  scaled(value, units) {
    if (!Number.isFinite(value)) return "–";
    const [size, name] = units.findLast(([least]) => Math.abs(value) >= least) ?? units[0];
    const number = value / size;
    return (number >= 100 ? Math.round(number) : Number(number.toPrecision(3))) + name;
  },
  count: (value) => format.scaled(value, [[1, ""], [1e3, "k"], [1e6, "M"], [1e9, "G"]]),
  bytes: (value) => format.scaled(
      value, [[1, " B"], [2 ** 10, " KB"], [2 ** 20, " MB"], [2 ** 30, " GB"], [2 ** 40, " TB"]]),
  seconds: (value) => value === 0 ? "0 s" : format.scaled(
      value, [[1e-6, " µs"], [1e-3, " ms"], [1, " s"], [60, " min"], [3600, " h"], [86400, " d"]]),
  whole: (value) => Math.round(value).toLocaleString("en-US"),
  percent: (ratio) => Number.isFinite(ratio) ? (100 * ratio).toFixed(1) + "%" : "–",
  time: (unixMs) => new Date(unixMs).toLocaleTimeString("en-GB"),
  dateAndTime: (unixMs) => new Date(unixMs).toLocaleDateString("sv-SE") + " " + format.time(unixMs),
};
