// The page of an object.

/** @import { Visit } from "./types.js" */
import { accessOf, hasPublicDownloads, readSettings } from "./bucket-access.js";
import { fromBytes } from "./bytes.js";
import { el, replace } from "./dom.js";
import { folderOf, stepsTo } from "./folder.js";
import { date, plural, size } from "./format.js";
import { deleteObject, downloadObject, shareObject } from "./object-actions.js";
import { link, setTitle } from "./routes.js";
import { plainUrl, s3 } from "./s3.js";
import { breadcrumbs, button, copyable, facts, heading, loader, named } from "./widgets.js";

const METADATA = /^(x-amz-meta-.*|x-amz-expiration|cache-control|expires|content-(encoding|language|disposition))$/;

/**
 * A browser reads the bytes of a header as Latin-1.
 * @param {string | null} value
 */
const decodeHeader = (value) => fromBytes(Uint8Array.from(value ?? "", (character) => character.charCodeAt(0)));

/**
 * @param {string} key
 * @param {XMLHttpRequest} reply
 */
function description(key, reply) {
  const header = (/** @type {string} */ name) => decodeHeader(reply.getResponseHeader(name));
  const names = reply.getAllResponseHeaders().split("\r\n").map((line) => line.slice(0, line.indexOf(":")));
  const metadata = names.filter((name) => METADATA.test(name));
  const bytes = Number(header("Content-Length"));
  return el("div.card", {},
    facts([
      ["Key", named(key)],
      ["Size", bytes < 1024 ? plural(bytes, "byte") : `${size(bytes)} (${plural(bytes, "byte")})`],
      ["Modified", date(Date.parse(header("Last-Modified")))],
      ["Type", header("Content-Type")],
      ["ETag", header("ETag")],
    ]),
    metadata.length > 0 && [el("h2", {}, "Metadata"), facts(metadata.map((name) => [name, named(header(name))]))]);
}

/**
 * @param {string} bucket
 * @param {string} key
 * @param {Visit} visit
 */
export function objectPage(bucket, key, { user, signal }) {
  const folder = folderOf(key);
  const actions = el("div.actions");

  async function remove() {
    if (await deleteObject(bucket, key)) location.assign(link(`buckets/${bucket}`, { prefix: folder }));
  }

  const details = loader(signal, async (loading) => {
    const [reply, settings] = await Promise.all([
      s3("HEAD", { bucket, key }, { signal: loading }),
      readSettings(bucket, loading).catch(() => undefined),
    ]);
    replace(actions,
      accessOf(user, bucket, settings?.owner).mayWrite && button("Delete", remove),
      button("Share a link", () => shareObject(bucket, key)),
      button("Download", () => downloadObject(bucket, key), { class: "primary" }));
    const url = settings && hasPublicDownloads(bucket, settings) && (await plainUrl(bucket, key, loading));
    return [
      description(key, reply),
      url && el("div.card", {},
        el("h2", {}, "Public URL ", el("small", {}, "works for anybody while the bucket is public")),
        copyable(url, "the public URL")),
    ];
  });

  setTitle(bucket);
  return [breadcrumbs(stepsTo(bucket, folder)), heading(named(key.slice(folder.length) || key), actions), details.node];
}
