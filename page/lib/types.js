// Braid, Apache-2.0.
//
// Types that several views share. The browser never loads this file.

/**
 * @template Row
 * @typedef {(false | [title: string, cell: (row: Row) => unknown, classes?: string])[]} Columns
 */

/** @typedef {{ search?: string, after?: string | number, limit: number }} PageQuery */

export {};
