// The panels that show INFO, SLOWLOG and the DNS check of the node that serves the page.

const SLOW_COMMANDS_MAX = 20;
const CHECK_TIMEOUT_MS = 120000;

const LOAD_PLOTS = [
  {title: 'Commands / s', counter: 'total_commands_processed'},
  {title: 'Log entries / s', counter: 'raft_applied_index'},
  {title: 'Errors / s', counter: 'total_error_replies'},
  {title: 'Clients', gauge: 'connected_clients'},
  {title: 'Memory', gauge: 'used_memory_rss', format: formatBytes},
];

const WATCH_FIGURES = [
  {title: 'Connected', field: 'watchers'},
  {title: 'Events sent', field: 'watch_events_sent'},
  {title: 'History', field: 'watch_history_bytes', format: formatBytes},
  {title: 'Behind', field: 'watch_watchers_behind', warns: true},
  {title: 'Lost events', field: 'watch_lost', warns: true},
  {title: 'Dropped', field: 'watch_watchers_dropped', warns: true},
];

async function readInfo() {
  try {
    const [text] = await commands([['INFO']]);
    const info = Object.fromEntries([...text.matchAll(/^(\w+):(.*)/gm)].map((one) => one.slice(1)));
    Object.assign(cluster, {info, infoError: null, answeredAt: new Date()});
    return info;
  } catch (infoError) {
    Object.assign(cluster, {info: null, infoError});
    $('#node').textContent = location.host;
    throw infoError;
  } finally {
    showVerdict();
  }
}

// The increase of a counter per second. It is unknown across a restart or CONFIG RESETSTAT.
function rate(counter, before, after) {
  if (before?.run_id !== after.run_id) return NaN;
  const increase = after[counter] - before[counter];
  return increase < 0 ? NaN : increase * 1e6 / (after.server_time_usec - before.server_time_usec);
}

function watchFigure({title, field, warns, format = formatCount}, info) {
  const tone = warns && Number(info[field]) > 0 ? 'warn' : '';
  return element('div', '', element('dt', '', title), element('dd', tone, format(info[field])));
}

function startInfo() {
  const rates = new Panel('#rates');
  const watchers = new Panel('#watchers');
  const plots = LOAD_PLOTS.map(({title, format = formatCount}) => new Plot(rates, title, format));
  poll([rates, watchers], async () => {
    const before = cluster.info;
    const info = await readInfo();
    $('#node').textContent = `${info.raft_role} · term ${info.raft_term} · ` +
        `up ${formatSeconds(info.uptime_in_seconds)} · version ${info.kvorum_version}`;
    LOAD_PLOTS.forEach(({counter, gauge}, index) =>
      plots[index].add(counter ? rate(counter, before, info) : Number(info[gauge])));
    watchers.show(...WATCH_FIGURES.map((figure) => watchFigure(figure, info)));
  });
}

function startSlowCommands() {
  const panel = new Panel('#slow');
  poll([panel], async () => {
    const [entries] = await commands([['SLOWLOG', 'GET', String(SLOW_COMMANDS_MAX)]]);
    const rows = entries.map(([, time, microseconds, words, address, name]) => [
      formatTime(new Date(time * 1000)),
      formatSeconds(microseconds / 1e6),
      code(words.join(' ')),
      readable(name || address),
    ]);
    panel.show(table(['Time', 'Took', 'Command', 'Client'], rows, 'No slow commands.'));
  });
}

function startSkippedKeys() {
  const panel = new Panel('#skipped');
  const shown = (text) => code(text.base64 === undefined ? toBytes(text) : atob(text.base64));
  $('#skipped button').onclick = async () => {
    panel.note('Checking…');
    try {
      const response = await request('sd/skipped', {signal: AbortSignal.timeout(CHECK_TIMEOUT_MS)});
      const {skipped, more} = await response.json().catch(noAnswer);
      const rows = skipped.map(({key, field, reason}) =>
        [shown(key), field === null ? '' : shown(field), reason]);
      panel.show(table(['Key', 'Field', 'Reason'], rows, 'DNS skips no key.'));
      panel.note(more ? `These are the first ${rows.length}.` : '');
    } catch (error) {
      panel.fail(error);
    }
  };
}
