/* global element, fill */
/* exported Chart */
"use strict";

const kChartMs = 120e3;
const kGapMs = 5e3;  // a line is broken where the node did not answer for this long
const kSeries = ["writes", "reads"];

function shape(tag, attributes, text = "") {
  const made = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value);
  made.textContent = text;
  return made;
}

// The smallest round number that is not below the value, and whose half is round, too.
function axisTop(value) {
  const power = 10 ** Math.floor(Math.log10(value));
  return power * [1, 2, 3, 4, 6, 8, 10].find((factor) => power * factor >= value);
}

// Draws reads and writes over the last two minutes. The legend has the newest values, or those
// under the pointer.
class Chart {
  constructor(figure, format, topMin) {
    Object.assign(this, {format, topMin, points: [], pointer: null});
    this.legend = figure.querySelector(".legend");
    this.svg = figure.querySelector("svg");
    const point = (x) => {
      this.pointer = x;
      this.draw();
    };
    this.svg.addEventListener("pointermove", (event) => point(event.clientX - this.svg.getBoundingClientRect().x));
    this.svg.addEventListener("pointerleave", () => point(null));
    new ResizeObserver(() => this.draw()).observe(figure);
  }

  // A value of null means that there was nothing to measure.
  add(reads, writes) {
    const at = Date.now();
    this.points = [...this.points.filter((point) => at - point.at < kChartMs), {at, reads, writes}];
    this.draw();
  }

  draw() {
    const newest = this.points.at(-1);
    if (!newest) return;
    const {width, height} = this.svg.getBoundingClientRect();
    const left = 54, bottom = height - 18;
    // The time axis grows with the points, so that a page that was just opened shows a line.
    const span = [30e3, 60e3, kChartMs].find((ms) => ms >= newest.at - this.points[0].at);
    const top = axisTop(Math.max(this.topMin, ...this.points.flatMap((point) => [point.reads, point.writes])));
    const x = (at) => width - 2 - (newest.at - at) / span * (width - 2 - left);
    const y = (value) => bottom - value / top * (bottom - 8);
    const shapes = [0, top / 2, top].flatMap((value) => [
      shape("line", {x1: left, x2: width, y1: y(value), y2: y(value)}),
      shape("text", {x: left - 6, y: y(value) + 4, "text-anchor": "end"}, value ? this.format(value) : "0")]);
    shapes.push(shape("text", {x: left, y: height - 2}, `${span / 1000} s ago`),
        shape("text", {x: width, y: height - 2, "text-anchor": "end"}, "now"),
        ...kSeries.map((name) => shape("path", {class: name, d: this.line(name, x, y)})));
    const distance = (point) => Math.abs(x(point.at) - this.pointer);
    const shown = this.pointer === null ? newest : this.points.reduce((a, b) => distance(a) < distance(b) ? a : b);
    if (shown !== newest) {
      shapes.push(shape("line", {class: "cursor", x1: x(shown.at), x2: x(shown.at), y1: 0, y2: bottom}));
    }
    this.svg.replaceChildren(...shapes);
    fill(this.legend, ...kSeries.map((name) => element("span", name, element("i"),
        element("b", "", shown[name] === null ? "no" : this.format(shown[name])), ` ${name}`)),
        element("span", "muted", shown === newest ? "" : new Date(shown.at).toLocaleTimeString()));
  }

  line(name, x, y) {
    return this.points.map((point, i) => {
      if (point[name] === null) return "";
      const before = this.points[i - 1];
      const continues = before && before[name] !== null && point.at - before.at < kGapMs;
      return `${continues ? "L" : "M"}${x(point.at).toFixed(1)},${y(point[name]).toFixed(1)}h0`;
    }).join("");
  }
}
