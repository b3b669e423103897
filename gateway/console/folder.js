// The page of a bucket's folder.

/** @import { Child, Visit } from "./types.js" */
/** @import { Access, Settings } from "./bucket-access.js" */
/** @import { Picked } from "./files.js" */
import { accessOf, isPublic, readSettings, showOpenings, togglePublic } from "./bucket-access.js";
import { el, patch, replace } from "./dom.js";
import { acceptDrops, chooser } from "./files.js";
import { date, size } from "./format.js";
import { deleteBucket, deleteFolder, deleteObject, downloadFolder, downloadObject } from "./object-actions.js";
import { link, rewrite, setTitle } from "./routes.js";
import { listObjects } from "./s3.js";
import { startUploads, uploadEvents } from "./uploads.js";
import {
  badge, breadcrumbs, button, empty, heading, icon, loader, named, pager, prefixFilter, rowButton, table, toast,
} from "./widgets.js";

const PAGE_ENTRIES = 100;

/** @typedef {{ bucket: string, folder: string, access: Access, reload: () => void }} Place */

/** @param {string} key */
export const folderOf = (key) => key.slice(0, key.lastIndexOf("/") + 1);

/**
 * Links to the buckets, and to each folder down to this one.
 * @param {string} bucket
 * @param {string} folder
 * @returns {[string, string][]}
 */
export function stepsTo(bucket, folder) {
  const path = `buckets/${bucket}`;
  /** @type {[string, string][]} */
  const folders = [...folder.matchAll(/([^/]*)\//g)].map(({ 0: step, 1: name, index }) =>
    [name || "/", link(path, { prefix: folder.slice(0, index) + step })]);
  return [["Buckets", link("buckets")], [bucket, link(path)], ...folders];
}

/**
 * @param {Place} place
 * @param {string} prefix
 */
function folderRow({ bucket, folder, access, reload }, prefix) {
  const name = prefix.slice(folder.length);
  const actions = [
    rowButton("Download", name, () => downloadFolder(bucket, prefix)),
    access.mayWrite && rowButton("Delete", name, () => deleteFolder(bucket, prefix).then(reload)),
  ];
  const target = el("a", { href: link(`buckets/${bucket}`, { prefix }) }, icon("folder"), named(name));
  return { key: `folder ${prefix}`, cells: [target, "", "", actions] };
}

/**
 * @param {Place} place
 * @param {import("./s3.js").ObjectEntry} object
 */
function objectRow({ bucket, folder, access, reload }, { key, bytes, modifiedMs }) {
  const name = key.slice(folder.length) || "(the folder's own object)";
  const actions = [
    rowButton("Download", name, () => downloadObject(bucket, key)),
    access.mayWrite && rowButton("Delete", name, () => deleteObject(bucket, key).then(reload)),
  ];
  const target = el("a", { href: link(`buckets/${bucket}`, { object: key }) }, icon("file"), named(name));
  return { key: `object ${key}`, cells: [target, size(bytes), date(modifiedMs), actions] };
}

/**
 * @param {Place} place
 * @param {{ prefix: string, token?: string }} position
 * @param {Awaited<ReturnType<typeof listObjects>>} page
 */
function listing(place, { prefix, token }, { folders, objects, next }) {
  const rows = [...folders.map((each) => folderRow(place, each)), ...objects.map((each) => objectRow(place, each))];
  const isWhole = prefix === place.folder && !token;
  const nothing = isWhole
    ? ["There are no objects here.", place.access.mayAdd && " Drop files or folders to upload them."]
    : token ? "There are no further objects." : ["No name begins with ", named(prefix), "."];
  return [
    rows.length ? table("objects", ["Name", "Size", "Modified", "Actions"], rows) : !next && empty(nothing),
    pager((page) => link(`buckets/${place.bucket}`, { prefix, page }), token, next),
  ];
}

/**
 * @param {Place} place
 * @param {Settings | undefined} settings
 * @returns {Child}
 */
function bucketTools({ bucket, folder, access, reload }, settings) {
  const remove = async () => ((await deleteBucket(bucket)) ? location.assign(link("buckets")) : reload());
  const toggle = async () => togglePublic(bucket, await readSettings(bucket)).then(reload);
  return [
    !settings ? badge("visibility unknown")
    : !isPublic(settings) ? badge("private")
    : button("public", () => showOpenings(bucket, settings), { class: "badge warn", title: "Show what is public" }),
    access.mayManage && !folder && [
      settings && button(isPublic(settings) ? "Make private" : "Make public", toggle, {
        class: "quiet",
        "data-key": "toggle",
      }),
      button("Delete bucket", remove, { class: "quiet", "data-key": "delete" }),
    ],
  ];
}

/**
 * @param {Place} place
 * @param {HTMLElement} zone
 * @param {AbortSignal} signal
 */
function uploadButtons({ bucket, folder }, zone, signal) {
  /** @param {Picked[]} files */
  function upload(files) {
    if (files.length) startUploads(bucket, files.map(({ path, file }) => ({ key: folder + path, file })));
    else toast("There are no files to upload.");
  }
  acceptDrops(zone, signal, upload);
  return [
    chooser("Upload folder", upload, { webkitdirectory: true }),
    chooser("Upload files", upload, { multiple: true }),
  ];
}

/**
 * @param {string} bucket
 * @param {Visit} visit
 */
export function folderPage(bucket, { query, user, signal }) {
  let position = { prefix: query.prefix ?? "", token: query.page };
  const folder = folderOf(position.prefix);
  const [page, tools, uploading] = [el("div.folder"), el("div.actions"), el("div.actions")];
  const lookUpSettings = () => readSettings(bucket, signal).catch(() => undefined);
  let settings = lookUpSettings();

  const list = loader(signal, async (loading) => {
    const entries = await listObjects(bucket, { ...position, delimiter: "/", limit: PAGE_ENTRIES }, loading);
    const known = (await settings) ?? (await (settings = lookUpSettings()));
    const place = { bucket, folder, access: accessOf(user, bucket, known?.owner), reload };
    patch(tools, bucketTools(place, known));
    if (place.access.mayAdd && !uploading.firstChild) replace(uploading, uploadButtons(place, page, signal));
    return listing(place, position, entries);
  });

  function reload() {
    settings = lookUpSettings();
    list.reload();
  }

  /** @param {string} typed */
  function filter(typed) {
    position = { prefix: folder + typed, token: undefined };
    const href = link(`buckets/${bucket}`, { prefix: position.prefix });
    if (folderOf(position.prefix) !== folder) {
      location.assign(href); // Uploads and downloads must use the folder that is listed.
      return;
    }
    rewrite(href);
    list.reload();
  }

  const steps = stepsTo(bucket, folder);
  const title = steps.pop()?.[0] ?? bucket;
  setTitle(bucket);
  uploadEvents.addEventListener("settled", list.reload, { signal });
  replace(page,
    breadcrumbs(steps),
    heading(named(title), button("Download zip", () => downloadFolder(bucket, folder)), uploading),
    el("div.toolbar", {}, prefixFilter(position.prefix.slice(folder.length), filter), tools),
    list.node);
  return page;
}
