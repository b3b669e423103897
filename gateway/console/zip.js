// Writes a zip file without compression and without zip64. So it can have 65,535 files, and 4 GiB in all.

import { toBytes } from "./bytes.js";

const VERSION = 20;
const NAME_IS_UTF8 = 0x800;
const CRC_TABLE = Int32Array.from({ length: 256 }, (_, byte) => {
  for (let bit = 0; bit < 8; bit++) byte = (byte >>> 1) ^ (byte & 1 ? 0xedb88320 : 0);
  return byte;
});

/** @param {Blob} blob */
async function crc32(blob) {
  const reader = blob.stream().getReader();
  let crc = -1;
  for (let chunk; (chunk = (await reader.read()).value); ) {
    for (let at = 0; at < chunk.length; at++) crc = (crc >>> 8) ^ (CRC_TABLE[(crc ^ (chunk[at] ?? 0)) & 0xff] ?? 0);
  }
  return ~crc;
}

const u16 = (/** @type {number} */ number) => [number & 0xff, (number >>> 8) & 0xff];
const u32 = (/** @type {number} */ number) => [...u16(number), ...u16(number >>> 16)];

/** @param {Date} at */
const dosTime = (at) => [
  u16((at.getHours() << 11) | (at.getMinutes() << 5) | (at.getSeconds() >> 1)),
  u16(((at.getFullYear() - 1980) << 9) | ((at.getMonth() + 1) << 5) | at.getDate()),
].flat();

/**
 * A name that stays in its folder on every system.
 * @param {string} part
 */
function safePart(part) {
  const safe = part.replace(/[\p{Cc}\p{Cf}\p{Cs}\\:*?"<>|]|[. ]$/gu, "_");
  return !safe || /^(con|prn|aux|nul|com\d|lpt\d)(\.|$)/i.test(safe) ? `_${safe}` : safe;
}

/**
 * Safe paths, of which no file hides another file or a folder, also where case does not count.
 * @param {string[]} paths those of folders end with a slash
 */
export function safePaths(paths) {
  const fold = (/** @type {string} */ path) => path.normalize().toLowerCase();
  const safe = paths.map((path) =>
    path.split("/").map((part, at, parts) => (!part && at === parts.length - 1 ? "" : safePart(part))).join("/"));
  const taken = new Set(safe.flatMap((path) =>
    [...path.matchAll(/\//g)].map((slash) => fold(path.slice(0, slash.index)))));
  return safe.map((path) => {
    let unique = path;
    for (let number = 2; taken.has(fold(unique)); number++) {
      unique = path.replace(/\/$|(\.[^./]*)?$/, (ending) => ` (${number})${ending}`);
    }
    taken.add(fold(unique));
    return unique;
  });
}

/**
 * @param {{ path: string, blob: Blob, modifiedMs: number }[]} files
 * @param {AbortSignal} signal
 */
export async function zip(files, signal) {
  /** @type {BlobPart[]} */
  const parts = [];
  const directory = [];
  let offset = 0;
  for (const { path, blob, modifiedMs } of files) {
    const name = [...toBytes(path)];
    const crc = await crc32(blob);
    signal.throwIfAborted();
    const format = [u16(VERSION), u16(NAME_IS_UTF8), u16(0), dosTime(new Date(modifiedMs))].flat();
    const sizes = [u32(crc), u32(blob.size), u32(blob.size), u16(name.length), u16(0)].flat();
    const header = new Uint8Array([u32(0x04034b50), format, sizes, name].flat());
    const unused = [u16(0), u16(0), u16(0), u32(0)].flat(); // the comment, the disk, and two kinds of attributes
    directory.push(new Uint8Array([u32(0x02014b50), u16(VERSION), format, sizes, unused, u32(offset), name].flat()));
    parts.push(header, blob);
    offset += header.length + blob.size;
  }
  const directoryBytes = directory.reduce((sum, entry) => sum + entry.length, 0);
  const end = [u32(0x06054b50), u32(0), u16(files.length), u16(files.length), u32(directoryBytes), u32(offset), u16(0)];
  return [...parts, ...directory, new Uint8Array(end.flat())];
}
