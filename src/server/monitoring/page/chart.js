/* global element, fill, time, moment */
/* exported Chart, kRateScale, kTimeScale */
"use strict";

const kChartMs = 3600e3;
const kSpansMs = [30e3, 60e3, 120e3, 300e3, 900e3, 1800e3, kChartMs];
const kColumns = 150;  // over a long time span, each column combines several points
const kGapMs = 5e3;  // a line is broken where the node did not answer for this long
const kSeries = ["writes", "reads"];

function shape(tag, attributes, text = "") {
  const made = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value);
  made.textContent = text;
  return made;
}

// Rounds `value` up for the top of an axis, such that the grid line at half height also gets a round label.
function axisTop(value) {
  const power = 10 ** Math.floor(Math.log10(value));
  return power * [1, 2, 3, 4, 6, 8, 10].find((factor) => power * factor >= value);
}

// A scale has three functions: `grid` chooses the grid lines for the data, `position` maps a value to the axis, and
// `combine` reduces the values in one column to a single value.
const kRateScale = {
  grid: (values) => [0, 0.5, 1].map((share) => share * axisTop(Math.max(10, ...values))),
  position: (value) => value,
  combine: (values) => values.reduce((a, b) => a + b) / values.length,
};
// Latencies have a logarithmic scale. On a linear one, a single spike would flatten the rest of the line for an hour.
const kTimeScale = {
  grid(values) {
    const low = Math.floor(Math.log10(Math.min(1e3, ...values)));
    const high = Math.ceil(Math.log10(Math.max(1e4, ...values)));
    return Array.from({length: high - low + 1}, (_, i) => 10 ** (low + i));
  },
  position: Math.log10,
  combine: (values) => Math.max(...values),
};

function linePath(columns, name, x, y) {
  return columns.map((column, i) => {
    if (column[name] === null) return "";
    const before = columns[i - 1];
    const continues = before && before[name] !== null && column.from - before.at < kGapMs;
    return `${continues ? "L" : "M"}${x(column.at).toFixed(1)},${y(column[name]).toFixed(1)}h0`;
  }).join("");
}

// Draws reads and writes over the last hour, with a line at each of the `marks`, which are events.
// The legend has the newest values, or those under the pointer.
class Chart {
  constructor(figure, format, scale) {
    Object.assign(this, {format, scale, points: [], marks: [], spanMax: kChartMs, pointer: null});
    this.legend = figure.querySelector(".legend");
    this.svg = figure.querySelector("svg");
    const point = (pointer) => this.change({pointer});
    this.svg.addEventListener("pointermove", (event) => point(event.clientX - this.svg.getBoundingClientRect().x));
    this.svg.addEventListener("pointerleave", () => point(null));
    new ResizeObserver(() => this.draw()).observe(figure);
  }

  change(fields) {
    Object.assign(this, fields);
    this.draw();
  }

  // Adds a point for the current time, and drops expired points. A null value means that there was nothing to measure.
  add(reads, writes) {
    const at = Date.now();
    this.change({points: [...this.points.filter((point) => at - point.at < kChartMs), {at, reads, writes}]});
  }

  // Replaces the chart's points with `kept`, the node's history. Points from before that history begins are retained,
  // so a restart of the node does not clear the chart.
  restore(kept) {
    if (!kept.length) return;
    this.change({points: [...this.points.filter((point) => point.at < kept[0].at), ...kept]});
  }

  // Groups the points of the last `span` milliseconds into columns. The columns are aligned to absolute times, so that
  // the line keeps its shape as it scrolls.
  columns(span) {
    const newest = this.points.at(-1).at;
    const groups = new Map();
    for (const point of this.points.filter((some) => newest - some.at <= span)) {
      const column = Math.floor(point.at / (span / kColumns));
      groups.set(column, [...groups.get(column) ?? [], point]);
    }
    return [...groups.values()].map((group) => {
      const value = (name) => {
        const values = group.map((point) => point[name]).filter((number) => number !== null);
        return values.length ? this.scale.combine(values) : null;
      };
      return {from: group[0].at, at: group.at(-1).at, reads: value("reads"), writes: value("writes")};
    });
  }

  draw() {
    const newest = this.points.at(-1);
    if (!newest) return;
    const {width, height} = this.svg.getBoundingClientRect();
    const left = 54, bottom = height - 18;
    // Use the shortest time axis that covers the data, so that even a few seconds of data give a visible line.
    const span = kSpansMs.find((ms) => ms >= Math.min(newest.at - this.points[0].at, this.spanMax));
    const columns = this.columns(span);
    const values = columns.flatMap((column) => [column.reads, column.writes]).filter((value) => value !== null);
    const grid = this.scale.grid(values);
    const [low, high] = [grid[0], grid.at(-1)].map(this.scale.position);
    const x = (at) => width - 2 - (newest.at - at) / span * (width - 2 - left);
    const y = (value) => bottom - (this.scale.position(value) - low) / (high - low) * (bottom - 8);
    const marks = this.marks.filter((mark) => newest.at - mark.at <= span);
    const shapes = grid.flatMap((value) => [
      shape("line", {x1: left, x2: width, y1: y(value), y2: y(value)}),
      shape("text", {x: left - 6, y: y(value) + 4, "text-anchor": "end"}, value ? this.format(value) : "0")]);
    shapes.push(shape("text", {x: left, y: height - 2}, `${time(span * 1000)} ago`),
        shape("text", {x: width, y: height - 2, "text-anchor": "end"}, "now"),
        ...marks.map((mark) => shape("line",
            {class: mark.fault ? "mark fault" : "mark", x1: x(mark.at), x2: x(mark.at), y1: 0, y2: bottom})),
        ...kSeries.map((name) => shape("path", {class: name, d: linePath(columns, name, x, y)})));
    const distance = (point) => Math.abs(x(point.at) - this.pointer);
    const shown = this.pointer === null ? newest : columns.reduce((a, b) => distance(a) < distance(b) ? a : b);
    if (shown !== newest) {
      shapes.push(shape("line", {class: "cursor", x1: x(shown.at), x2: x(shown.at), y1: 0, y2: bottom}));
    }
    const pointedAt = marks.filter((mark) => this.pointer !== null && distance(mark) < 5);
    this.svg.replaceChildren(shape("title", {}, pointedAt.map((mark) => mark.text).reverse().join("\n")), ...shapes);
    fill(this.legend, ...kSeries.map((name) => element("span", name, element("i"),
        element("b", "", shown[name] === null ? "no" : this.format(shown[name])), ` ${name}`)),
        element("span", "muted", shown === newest ? "" : moment(shown.at)));
  }
}
