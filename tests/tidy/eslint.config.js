// ESLint's recommended rules, for programs of Node.js and for pages. Tests of pages are both.
'use strict';

const globals = require('globals');
const js = require('@eslint/js');

module.exports = [
  js.configs.recommended,
  { languageOptions: { globals: { ...globals.node, ...globals.browser } } },
];
