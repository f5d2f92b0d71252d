// Formatting and DOM helpers. The server concatenates the scripts in name order.
// Keys and values are untrusted, so they only ever enter the page as text nodes.
'use strict';

const CELL_BYTES_MAX = 200;
// Tabs and line ends are text. So are joiners, unless they hide among ASCII characters.
const INVISIBLE = /(?![\t\n\u200c\u200d]|\r\n)\p{C}|(?<![^\0-~])[\u200c\u200d]+(?![^\0-~])/gu;

const $ = (selector, parent = document) => parent.querySelector(selector);

function element(tag, className, ...children) {
  const result = document.createElement(tag);
  if (className) result.className = className;
  result.append(...children);
  return result;
}

function button(label, onclick, className) {
  return Object.assign(element('button', className, label), {onclick});
}

function table(titles, rows, textIfEmpty) {
  if (rows.length === 0) return element('p', 'muted', textIfEmpty);
  const row = (tag, cells) => element('tr', '', ...cells.map((content, column) => {
    const cell = element(tag, '', ...[content].flat());
    cell.dataset.title = titles[column];
    return cell;
  }));
  return element('table', '', element('thead', '', row('th', titles)),
      element('tbody', '', ...rows.map((cells) => row('td', cells))));
}

// Replaces only the children that differ, so that a refresh keeps the focus and the selection.
// A retained button keeps its handler: buttons that act differently need different attributes.
function patch(parent, children) {
  if (parent.childNodes.length !== children.length) return parent.replaceChildren(...children);
  children.forEach((child, index) => {
    const old = parent.childNodes[index];
    if (old.cloneNode().isEqualNode(child.cloneNode())) {
      patch(old, [...child.childNodes]);
    } else {
      old.replaceWith(child);
    }
  });
}

// A part of the page with content, and a note that says why the content is missing or old.
class Panel {
  constructor(selector) {
    this.root = $(selector);
    this.content = $('.content, .plots', this.root);
  }

  show(...children) {
    patch(this.content, children);
  }

  note(text) {
    $('.note', this.root).textContent = text;
    this.root.classList.remove('stale', 'denied');
  }

  fail(error) {
    this.note(explain(error));
    this.root.classList.add(error.denied ? 'denied' : 'stale');
  }
}

const explain = (error) => error.message.replace(/^NOPERM/, 'No permission:');

// The API represents bytes as strings of the code points 0 to 255.
function toBytes(text) {
  return Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join('');
}

const hex = (byte) => byte.charCodeAt(0).toString(16).padStart(2, '0');

const percentEncoded = (bytes) => bytes.replace(/\W/g, (byte) => `%${hex(byte)}`);

// Moves a cut forward by up to 3 bytes, so that it splits neither a character nor CRLF.
const boundary = (bytes, at) => at + bytes.slice(at, at + 3).match(/^(\n|[\x80-\xbf]*)/)[0].length;

// Decodes UTF-8. Binary data and invisible characters become \xNN.
function readable(bytes, limit = CELL_BYTES_MAX) {
  const escaped = (raw) => raw.replace(/[^ -~]/g, (byte) => `\\x${hex(byte)}`);
  const start = bytes.slice(0, boundary(bytes, limit));
  let text;
  try {
    text = new TextDecoder('utf-8', {fatal: true, ignoreBOM: true})
        .decode(Uint8Array.from(start, (byte) => byte.charCodeAt(0)))
        .replace(INVISIBLE, (characters) => escaped(toBytes(characters)));
  } catch {
    text = escaped(start);
  }
  return start.length < bytes.length ? `${text}…` : text;
}

const code = (bytes) => element('code', '', readable(String(bytes)));

function scaled(value, step, units) {
  if (!Number.isFinite(value)) return '–';
  let unit = 0;
  for (; value >= step && unit < units.length - 1; unit += 1) value /= step;
  return `${Number(value.toFixed(value < 100 ? 1 : 0))}${units[unit]}`;
}

const formatCount = (count) => scaled(Number(count), 1000, ['', 'k', 'M', 'G']);
const formatBytes = (bytes) => scaled(Number(bytes), 1024, [' B', ' KiB', ' MiB', ' GiB', ' TiB']);

function formatSeconds(seconds) {
  if (seconds >= 2 * 86400) return `${Math.floor(seconds / 86400)} days`;
  if (seconds >= 1) return scaled(Number(seconds), 60, [' s', ' min', ' h']);
  return Number(seconds) === 0 ? '0 s' : scaled(seconds * 1e6, 1000, [' µs', ' ms']);
}

function formatTime(date) {
  const time = date.toTimeString().slice(0, 8);
  const today = date.toDateString() === new Date().toDateString();
  return today ? time : `${date.toDateString().slice(4, 10)} ${time}`;
}
