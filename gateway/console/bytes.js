// Keys and values may be any bytes. Here they are strings: UTF-8 is decoded, and each other byte becomes a lone
// surrogate from U+DC80 to U+DCFF. So every conversion in this file can be undone.

const STRAY_BASE = 0xdc00;
const STRAY = /([\udc80-\udcff])/u;
const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Characters that are invisible, or that reorder their neighbours. */
export const HIDDEN = /([\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}])/gu;

/** @param {Uint8Array} bytes */
function decodeStrictly(bytes) {
  try {
    return decoder.decode(bytes);
  } catch {
    return undefined;
  }
}

/** @param {Uint8Array} bytes */
export function fromBytes(bytes) {
  const whole = decodeStrictly(bytes);
  if (whole !== undefined) return whole;
  let text = "";
  for (let at = 0; at < bytes.length; ) {
    const first = bytes[at] ?? 0;
    const length = first < 0xc2 ? 1 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
    const character = decodeStrictly(bytes.subarray(at, at + length));
    text += character ?? String.fromCharCode(STRAY_BASE + first);
    at += character ? length : 1;
  }
  return text;
}

/** @param {string} text */
export function toBytes(text) {
  const bytes = new Uint8Array(3 * text.length);
  let length = 0;
  for (const [index, part] of text.split(STRAY).entries()) {
    if (index % 2) bytes[length++] = part.charCodeAt(0) - STRAY_BASE;
    else length += encoder.encodeInto(part, bytes.subarray(length)).written;
  }
  return bytes.slice(0, length);
}

/**
 * A field of the API's JSON, from either of its spellings.
 * @param {string | undefined} text
 * @param {string | undefined} base64
 */
export function fromJson(text, base64) {
  return text ?? fromBytes(Uint8Array.from(atob(base64 ?? ""), (character) => character.charCodeAt(0)));
}

/** @param {string} text */
export const toBase64 = (text) => btoa(String.fromCharCode(...toBytes(text)));

/** @param {number} number */
const hex = (number) => number.toString(16).toUpperCase().padStart(2, "0");

/** @param {string} digits */
function byteOf(digits) {
  const byte = parseInt(digits, 16);
  return String.fromCharCode(byte < 0x80 ? byte : STRAY_BASE + byte);
}

/** @param {string} text */
export function percentEncode(text) {
  return text.replace(/[^\w./~-]+/gu, (run) => Array.from(toBytes(run), (byte) => `%${hex(byte)}`).join(""));
}

/** @param {string} text */
export function percentDecode(text) {
  return fromBytes(toBytes(text.replace(/%([0-9a-f]{2})/gi, (_, digits) => byteOf(digits))));
}

/** @param {string} character */
export function escapeOf(character) {
  const code = character.codePointAt(0) ?? 0;
  return code < 0x80 || STRAY.test(character) ? `\\x${hex(code & 0xff)}` : `\\u{${hex(code)}}`;
}

const ESCAPE = /\\(?:x([0-9a-fA-F]{2})|u\{((?:10|[0-9a-fA-F])?[0-9a-fA-F]{1,4})\})/g;

/**
 * The text for an input field, with escapes like \x00. A backslash needs one only if it would begin an escape.
 * @param {string} text
 * @param {string} kept hidden characters that the field preserves
 */
export function spell(text, kept = "") {
  return text
    .replace(ESCAPE, (lookalike) => `\\x5C${lookalike.slice(1)}`)
    .replace(HIDDEN, (character) => (kept.includes(character) ? character : escapeOf(character)));
}

/** @param {string} text */
export function unspell(text) {
  const plain = text.replace(ESCAPE, (_, byte, code) =>
    byte ? byteOf(byte) : String.fromCodePoint(parseInt(code, 16)));
  return fromBytes(toBytes(plain));
}
