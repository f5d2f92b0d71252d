// The value of one key. The page holds one part of it at a time, however large the value is.
/* global CELL_BYTES_MAX, PAGE_SIZE, boundary, browse, button, element, formatBytes, formatSeconds,
   pager, readable, table */

const PART_BYTES = 64 * 1024;

const inPairs = (flat) => flat.flatMap((item, index) => index % 2 ? [] : [[item, flat[index + 1]]]);

async function scanElements(read, command, key, cursor = '0', count) {
  let found;
  do {
    [[cursor, found]] = await read([command, key, cursor, 'COUNT', count]);
  } while (found.length === 0 && cursor !== '0');
  return {items: command === 'HSCAN' ? inPairs(found) : found.map((member) => [member]),
    cursor: cursor === '0' ? null : cursor};
}

// `part` reads about `count` items from a position, which has the number of items `before` it.
// Types that do not `seek` to that number need a `cursor`, and return the next one or null.
const VALUE_TYPES = {
  string: {
    size: 'STRLEN',
    seek: true,
    async part(read, key, {before}, count) {
      const [bytes] = await read(['GETRANGE', key, before, before + count + 2]);
      const text = bytes.slice(before && boundary(bytes, 0), boundary(bytes, count));
      return {items: bytes.slice(0, count), text};
    },
  },
  list: {
    size: 'LLEN',
    seek: true,
    titles: ['Index', 'Value'],
    async part(read, key, {before}, count) {
      const [values] = await read(['LRANGE', key, before, before + count - 1]);
      return {items: values.map((value, index) => [before + index, value])};
    },
  },
  zset: {
    size: 'ZCARD',
    seek: true,
    titles: ['Member', 'Score'],
    async part(read, key, {before}, count) {
      const [items] = await read(['ZRANGE', key, before, before + count - 1, 'WITHSCORES']);
      return {items};
    },
  },
  hash: {
    size: 'HLEN',
    titles: ['Field', 'Value'],
    part: (read, key, {cursor}, count) => scanElements(read, 'HSCAN', key, cursor, count),
  },
  set: {
    size: 'SCARD',
    titles: ['Member'],
    part: (read, key, {cursor}, count) => scanElements(read, 'SSCAN', key, cursor, count),
  },
  stream: {
    size: 'XLEN',
    titles: ['Id, newest first', 'Fields'],
    async part(read, key, {cursor = '+'}, count) {
      const [entries] = await read(['XREVRANGE', key, cursor, '-', 'COUNT', count + 1]);
      const items = entries.slice(0, count).map(([id, fields]) => [id, fields.join(' ')]);
      return {items, cursor: entries[count]?.[0] ?? null};
    },
  },
};

// Asks for fewer items while the reply is too long for HTTP.
function readPart(read, key, kind, position, count) {
  return kind.part(read, key, position, count).catch((error) => {
    if (count === 1 || !error.message.endsWith('ask for less')) throw error;
    return readPart(read, key, kind, position, Math.ceil(count / 10));
  });
}

// The start of an element, with a button that appends the rest in parts.
function growingCell(content) {
  let rest = String(content);
  const text = element('code', '');
  const more = button('', () => append(PART_BYTES));
  const append = (count) => {
    const end = boundary(rest, count);
    text.append(readable(rest.slice(0, end), Infinity));
    rest = rest.slice(end);
    more.textContent = `${formatBytes(rest.length)} more`;
    if (!rest) more.remove();
  };
  append(CELL_BYTES_MAX);
  return rest ? [text, more] : text;
}

// eslint-disable-next-line no-unused-vars -- 70_keys.js uses it
class ValueView {
  position = {before: 0};

  constructor(panel, db, key, onMissing) {
    Object.assign(this, {panel, db, key, onMissing});
  }

  close() {
    this.closed = true;
  }

  load(position = this.position) {
    return browse(this.panel, this.db, (read) => this.describe(read, position));
  }

  // At most one read runs and one waits, however often the key changes.
  async refresh() {
    this.outdated = true;
    if (this.refreshing) return;
    this.refreshing = true;
    while (this.outdated && !this.closed) {
      this.outdated = false;
      await this.load();
    }
    this.refreshing = false;
  }

  async describe(read, position) {
    this.position = position;
    const [type, ttl] = await read(['TYPE', this.key], ['PTTL', this.key]);
    if (type === 'none') {
      this.onMissing();
      return [element('p', 'muted', 'This key does not exist.')];
    }
    const kind = VALUE_TYPES[type];
    const step = kind.titles ? PAGE_SIZE : PART_BYTES;
    const [size] = await read([kind.size, this.key]);
    if (type !== this.type || (kind.seek && position.before >= size)) position = {before: 0};
    Object.assign(this, {type, position});
    const {before} = position;
    const {items, text, cursor} = await readPart(read, this.key, kind, position, step);
    const end = before + items.length;
    const hasNext = kind.seek ? end < size : cursor !== null;
    const previous = position.previous ?? (before > 0 && {before: Math.max(0, before - step)});
    const number = (count) => count.toLocaleString('en');
    const range = (previous || hasNext) && end > before ?
      `${number(before + 1)}–${number(end)} of ` : '';
    const unit = `${kind.titles ? 'element' : 'byte'}${size === 1 ? '' : 's'}`;
    const expiry = ttl < 0 ? 'no expiry' : `expires in ${formatSeconds(ttl / 1000)}`;
    return [
      pager(`${type} · ${range}${number(size)} ${unit} · ${expiry}`,
          previous && (() => this.load(previous)),
          hasNext && (() => this.load({before: end, cursor, previous: position})),
          ...kind.seek ? [this.seeker(size)] : []),
      element('div', 'scroll', kind.titles ?
        table(kind.titles, items.map((cells) => cells.map(growingCell)), 'No more elements.') :
        element('pre', '', readable(text, Infinity))),
    ];
  }

  seeker(size) {
    const input = Object.assign(element('input'), {type: 'number', name: 'position', min: 1,
      max: size, required: true, placeholder: 'go to', ariaLabel: 'Go to this position'});
    const onsubmit = (event) => {
      event.preventDefault();
      this.load({before: input.valueAsNumber - 1});
    };
    return Object.assign(element('form', '', input), {onsubmit});
  }
}
