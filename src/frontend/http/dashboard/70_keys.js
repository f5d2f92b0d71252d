// The key browser. It reads one page of keys at a time, and only the start of a large value.

const PAGE_SIZE = 100;
const SCANS_PER_PAGE_MAX = 50;
const VALUE_BYTES_MAX = 4096;

const inPairs = (flat) => flat.flatMap((item, index) => index % 2 ? [] : [[item, flat[index + 1]]]);

// For each type: the commands for its size and its start, and how the latter becomes table rows.
const VALUE_TYPES = {
  string: {size: 'STRLEN', read: ['GETRANGE', 0, VALUE_BYTES_MAX]},
  hash: {
    size: 'HLEN',
    read: ['HSCAN', 0, 'COUNT', PAGE_SIZE],
    titles: ['Field', 'Value'],
    rows: ([, flat]) => inPairs(flat),
  },
  list: {
    size: 'LLEN',
    read: ['LRANGE', 0, PAGE_SIZE - 1],
    titles: ['Index', 'Value'],
    rows: (values) => [...values.entries()],
  },
  set: {
    size: 'SCARD',
    read: ['SSCAN', 0, 'COUNT', PAGE_SIZE],
    titles: ['Member'],
    rows: ([, members]) => members.map((member) => [member]),
  },
  zset: {
    size: 'ZCARD',
    read: ['ZRANGE', 0, PAGE_SIZE - 1, 'WITHSCORES'],
    titles: ['Member', 'Score'],
    rows: (pairs) => pairs,
  },
  stream: {
    size: 'XLEN',
    read: ['XREVRANGE', '+', '-', 'COUNT', PAGE_SIZE],
    titles: ['Id', 'Fields'],
    rows: (entries) => entries.map(([id, fields]) => [id, fields.join(' ')]),
  },
};

// Shows the result of `load(read)` in a panel, unless a later call for that panel has superseded
// it. `read` runs commands in `db`. Without a leader, it reads the node's own copy.
async function browse(panel, db, load) {
  const local = leaderless();
  const setup = db === '0' ? [] : [['SELECT', db]];
  if (local) setup.push(['CLIENT', 'CONSISTENCY', 'EVENTUAL']);
  const read = async (...list) =>
    (await commands([...setup, ...list.map((words) => words.map(String))])).slice(setup.length);
  panel.latestLoad = load;
  try {
    const children = await load(read);
    if (panel.latestLoad !== load) return;
    panel.content.replaceChildren(...children);
    panel.note(local ? 'Read without a leader: this may be out of date.' : '');
  } catch (error) {
    if (panel.latestLoad === load) panel.fail(error);
  }
}

async function describeValue(read, key) {
  const [type, ttl] = await read(['TYPE', key], ['PTTL', key]);
  if (type === 'none') return [element('p', 'muted', 'This key does not exist.')];
  const {size, read: [name, ...options], titles, rows} = VALUE_TYPES[type];
  const [count, start] = await read([size, key], [name, key, ...options]);
  const expiry = ttl < 0 ? 'no expiry' : `expires in ${formatSeconds(ttl / 1000)}`;
  const summary = (extent) => element('p', 'muted', `${type} · ${extent} · ${expiry}`);
  if (type === 'string') {
    return [summary(formatBytes(count)), element('pre', '', readable(start, VALUE_BYTES_MAX))];
  }
  const shown = rows(start).slice(0, PAGE_SIZE).map((cells) => cells.map(code));
  return [summary(`${shown.length} of ${count} elements`), table(titles, shown, '')];
}

// Returns the next cursor and some keys. A plain name needs no SCAN, nor the permission for it.
async function scanPage(read, pattern, cursor) {
  if (!/[*?[\\]/.test(pattern)) return ['0', [pattern]];
  const keys = [];
  for (let scans = 0; scans < SCANS_PER_PAGE_MAX && keys.length < PAGE_SIZE; scans += 1) {
    const [[next, found]] = await read(['SCAN', cursor, 'MATCH', pattern, 'COUNT', PAGE_SIZE]);
    keys.push(...found);
    cursor = next;
    if (cursor === '0') break;
  }
  return [cursor, keys.sort()];
}

class KeyBrowser {
  list = new Panel('#keys');
  value = new Panel('#key');
  changes = new Panel('#key-changes');
  feed = null;

  find(db, pattern, cursor) {
    browse(this.list, db, async (read) => {
      const [next, keys] = await scanPage(read, pattern, cursor);
      const items = keys.map((key) => button(code(key || '""'), () => this.open(db, key)));
      if (keys.length === 0) items.push(element('p', 'muted', 'No matching keys on this page.'));
      if (next !== '0') items.push(button('Next page →', () => this.find(db, pattern, next)));
      this.list.content.scrollTop = 0;
      return items;
    });
  }

  open(db, key) {
    this.setFeed(null);
    this.value.show();
    $('#key h2').textContent = readable(key);
    // At most one read runs and one waits, however often the key changes.
    let [reading, queued] = [Promise.resolve(), false];
    const refresh = () => {
      if (queued) return;
      queued = true;
      reading = reading.then(async () => {
        queued = false;
        if (this.refresh !== refresh) return;
        await browse(this.value, db, (read) => describeValue(read, key));
      });
    };
    this.refresh = refresh;
    const pattern = key.replace(/[*?[\]\\]/g, '\\$&');
    $('#watch').hidden = false;
    $('#watch').onclick = () =>
      this.setFeed(this.feed ? null : new Feed(this.changes, db, pattern, refresh));
    refresh();
  }

  setFeed(feed) {
    this.feed?.stop();
    this.feed = feed;
    this.changes.root.hidden = !feed;
    $('#watch').textContent = feed ? 'Stop watching' : 'Watch';
  }
}

function startKeys() {
  const browser = new KeyBrowser();
  const {db, pattern} = $('#keys form').elements;
  const find = (event) => {
    event?.preventDefault();
    browser.find(db.value, toBytes(pattern.value), '0');
  };
  $('#keys form').onsubmit = find;
  login.changes.addEventListener('change', () => {
    browser.setFeed(null);
    browser.refresh?.();
    find();
  });
  find();
}
