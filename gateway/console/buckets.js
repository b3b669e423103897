// The list of buckets, and the way to the pages below it.

/** @import { Visit } from "./types.js" */
import { ask } from "./dialogs.js";
import { el } from "./dom.js";
import { folderPage } from "./folder.js";
import { date } from "./format.js";
import { Failure } from "./http.js";
import { objectPage } from "./object.js";
import { link } from "./routes.js";
import { listBuckets, s3 } from "./s3.js";
import { button, empty, field, heading, icon, loader, named, table, VERBATIM } from "./widgets.js";

const NAME_RULE = "A name has 3 to 63 lower-case letters, digits, hyphens or dots.";

/** @param {() => void} reload */
async function createBucket(reload) {
  const name = el("input", { required: true, ...VERBATIM });
  const isDone = await ask({
    title: "Create a bucket",
    body: field("Name", name, `${NAME_RULE} A new bucket is private.`),
    action: "Create",
    async run() {
      if (!/^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$/.test(name.value)) {
        throw new Failure("invalid", `${NAME_RULE} It begins and ends with a letter or a digit.`);
      }
      await s3("PUT", { bucket: name.value });
    },
  });
  if (isDone) location.assign(link(`buckets/${name.value}`));
  else reload();
}

/** @param {Visit} visit */
function listPage({ user, signal }) {
  const mayCreate = user.admin || user.create_buckets;
  const list = loader(signal, async (loading) => {
    const rows = (await listBuckets(loading)).map(({ name, createdMs }) => ({
      key: name,
      cells: [el("a", { href: link(`buckets/${name}`) }, icon("bucket"), named(name)), date(createdMs)],
    }));
    if (rows.length) return table("buckets", ["Name", "Created"], rows);
    return empty(mayCreate ? "There are no buckets yet." : "There are no buckets that you may use.");
  });
  const create = mayCreate && button("Create bucket", () => createBucket(list.reload), { class: "primary" });
  return [heading("Buckets", create), list.node];
}

/** @param {Visit} visit */
export function bucketsPage(visit) {
  const [bucket] = visit.path;
  if (!bucket) return listPage(visit);
  return visit.query.object ? objectPage(bucket, visit.query.object, visit) : folderPage(bucket, visit);
}
