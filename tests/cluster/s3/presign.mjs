// node presign.mjs ENDPOINT BUCKET: upload by a URL and by a form of the AWS SDK for JavaScript, with its defaults.
import assert from "node:assert";
import {PutObjectCommand, S3Client} from "@aws-sdk/client-s3";
import {createPresignedPost} from "@aws-sdk/s3-presigned-post";
import {getSignedUrl} from "@aws-sdk/s3-request-presigner";

const [endpoint, Bucket] = process.argv.slice(2);
const client = new S3Client({endpoint, region: "us-east-1"});

const link = await getSignedUrl(client, new PutObjectCommand({Bucket, Key: "link"}));
const put = await fetch(link, {method: "PUT", body: "by a link"});
assert(put.ok, await put.text());

const {url, fields} = await createPresignedPost(client, {Bucket, Key: "in/${filename}"});
const body = new FormData();
for (const [name, value] of Object.entries(fields))
    body.append(name, value);
body.append("file", new Blob(["by a form"]), "form");
const post = await fetch(url, {method: "POST", body});
assert(post.ok, await post.text());
