// Line plots, and the latencies that are derived from the histograms in /metrics.

const PLOT_SPAN_MS_MIN = 5 * 1000;
const PLOT_SPAN_MS_MAX = 300 * 1000;
const PLOT_GAP_MS = 4000;  // Samples that are further apart are not connected.

const HISTOGRAMS = [
  ['Command', 'kvorum_command_duration_seconds'],
  ['Commit', 'kvorum_commit_duration_seconds'],
  ['Fsync', 'kvorum_fsync_duration_seconds'],
  ['Apply', 'kvorum_apply_duration_seconds'],
  ['Watch delivery', 'kvorum_watch_delivery_duration_seconds'],
];

function svgElement(tag, attributes) {
  const result = document.createElementNS('http://www.w3.org/2000/svg', tag);
  for (const [name, value] of Object.entries(attributes)) result.setAttribute(name, value);
  return result;
}

class Plot {
  constructor(panel, title, format) {
    this.format = format;
    this.samples = [];
    this.latest = element('strong', '', '–');
    this.svg = svgElement('svg', {viewBox: '0 0 100 100', preserveAspectRatio: 'none'});
    this.scale = element('small', '');
    panel.content.append(
        element('figure', '', element('figcaption', '', title), this.latest, this.svg, this.scale));
  }

  // Takes one value for each line, the largest first. NaN leaves a gap.
  add(...values) {
    const now = Date.now();
    this.samples = this.samples.filter(({time}) => now - time < PLOT_SPAN_MS_MAX);
    this.samples.push({time: now, values});
    const span = Math.max(PLOT_SPAN_MS_MIN, now - this.samples[0].time);
    const peak = Math.max(...this.samples.map((one) => one.values[0]).filter(Number.isFinite));
    const point = (time, value) =>
      `${100 - 100 * (now - time) / span} ${peak > 0 ? 100 - 100 * value / peak : 100}`;
    this.svg.replaceChildren(...values.map((_, line) => this.path(line, point)));
    this.latest.textContent = this.format(values[0]);
    const extent = peak >= 0 ? `peak ${this.format(peak)}` : 'no samples';
    this.scale.textContent = `${extent} in ${formatSeconds(Math.round(span / 1000))}`;
  }

  path(line, point) {
    let previous = 0;
    let d = '';
    for (const {time, values} of this.samples) {
      if (!Number.isFinite(values[line])) continue;
      d += `${time - previous > PLOT_GAP_MS ? 'M' : 'L'}${point(time, values[line])}h0`;
      previous = time;
    }
    return svgElement('path', {d});
  }
}

// Maps each upper bound of a histogram to its cumulative count, summed over all other labels.
function parseBuckets(metrics, name) {
  const buckets = new Map();
  const line = new RegExp(`^${name}_bucket\\{.*\\ble="([^"]+)".*\\} (\\S+)`, 'gm');
  for (const [, label, count] of metrics.matchAll(line)) {
    const bound = label === '+Inf' ? Infinity : Number(label);
    buckets.set(bound, (buckets.get(bound) ?? 0) + Number(count));
  }
  return buckets;
}

// Estimates a quantile of the observations between two scrapes. Returns NaN if there were none.
function quantile(fraction, before, after) {
  const added = (bound) => after.get(bound) - before.get(bound);
  const rank = fraction * added(Infinity);
  if (!(rank > 0)) return NaN;
  let [lower, below] = [0, 0];
  for (const bound of [...after.keys()].filter(Number.isFinite)) {
    const count = added(bound);
    if (count >= rank) return lower + (bound - lower) * (rank - below) / (count - below);
    [lower, below] = [bound, count];
  }
  return lower;
}

function startLatencies() {
  const panel = new Panel('#latencies');
  const histograms = HISTOGRAMS.map(
      ([title, name]) => ({name, plot: new Plot(panel, title, formatSeconds), before: new Map()}));
  poll([panel], async () => {
    const metrics = await (await request('metrics')).text().catch(noAnswer);
    for (const histogram of histograms) {
      const {name, plot, before} = histogram;
      const after = parseBuckets(metrics, name);
      plot.add(quantile(0.99, before, after), quantile(0.5, before, after));
      histogram.before = after;
    }
  });
}
