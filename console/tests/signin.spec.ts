import { readFileSync } from "node:fs";
import { type AccessKey, expect, expectAccessible, screenshots, signIn, test, unique } from "./fixtures";

test("signs in without sending or storing the secret, and signs out", async ({ page, context, strictNode }) => {
  const user = unique("ann");
  const key = await strictNode.createKey({ user });
  const sent: unknown[] = [];
  page.on("request", (request) => sent.push([request.url(), request.headers(), request.postData()]));
  const address = `${strictNode.url}/_console/streams?region=eu-west-1`;
  await page.goto(address);

  await page.getByLabel("Access key ID").fill(key.id);
  await page.getByLabel("Secret access key").fill("wrong");
  await page.keyboard.press("Enter");
  await expect(page.getByRole("alert")).toContainText("The secret does not match");
  await expectAccessible(page);
  await screenshots(page, "signin");

  await signIn(page, key);
  await expect(page).toHaveURL(address);
  expect(await context.cookies()).toMatchObject([{ httpOnly: true, sameSite: "Strict", path: "/_console/" }]);
  const stored = await page.evaluate(() => JSON.stringify([localStorage, sessionStorage]));
  expect(JSON.stringify([sent, stored, await context.cookies()])).not.toContain(key.secret);

  await page.reload();
  await page.getByRole("button", { name: "Sign out" }).click();
  await expect(page.getByLabel("Access key ID")).toBeVisible();
  expect(await context.cookies()).toEqual([]);
  expect(readFileSync(strictNode.auditLog, "utf8")).toMatch(
    new RegExp(`ConsoleSignIn.*"${user}"[^]*ConsoleSignOut.*"${user}"`),
  );
});

test("accepts a session token, and ends the session when the key is disabled", async ({ page, strictNode }) => {
  const created = await strictNode.cli(["key", "create", "--session", "--expires", "1h", "--output", "json"]);
  const key = JSON.parse(created) as AccessKey & { sessionToken: string };
  await page.goto(`${strictNode.url}/_console/streams`);
  await page.getByText("My key has a session token").click();
  await page.getByLabel("Session token").fill(key.sessionToken);
  await signIn(page, key);

  await strictNode.cli(["key", "disable", key.id]);
  await expect(page.getByLabel("Access key ID")).toBeVisible();
});

test("a session is valid on every node and after a restart", async ({ page, startCluster }) => {
  const [first, second] = await startCluster("--auth", "strict");
  let key!: AccessKey;
  await expect(async () => (key = await first.createKey())).toPass();
  await expect(() => first.cli(["stream", "list"], { key })).toPass();
  await page.goto(`${first.url}/_console/streams`);
  await signIn(page, key);

  await second.kill();
  await second.start();
  await page.goto(`${second.url}/_console/streams`);
  await expect(page.getByRole("button", { name: "Sign out" })).toBeVisible();
});

test("objects on the console's origin never run", async ({ page, node, problems }) => {
  const bucket = unique("active");
  await node.s3("PUT", bucket);
  await node.s3("PUT", `${bucket}/code`, "document.title = 'ran'");
  await node.s3("PUT", `${bucket}/page`, "<title>inert</title><script>document.title = 'ran'</script>");
  const presigned = (key: string, type: string) =>
    `${node.url}/${bucket}/${key}?response-content-type=${type}&AWSAccessKeyId=test&Signature=x&Expires=9999999999`;

  await page.goto("streams");
  await expect(page.addScriptTag({ url: presigned("code", "text/javascript") })).rejects.toThrow();
  await expect.poll(() => problems).toEqual([expect.stringContaining("CSP violation: script-src")]);
  problems.length = 0;

  await page.goto(presigned("page", "text/html"));
  expect(await page.title()).toBe("inert");
});
