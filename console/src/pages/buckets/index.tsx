import { region, useQuery } from "../../api";
import { Link, links, path, type Route, type RouteProps, useParam } from "../../app/router";
import { Button, Card, Checkbox, CopyButton, Empty, fmt, Loaded, Page, SearchInput, Table } from "../../ui";
import { buckets, folderOf } from "./api";
import { ObjectList } from "./ObjectList";
import { crumbsTo, ObjectPage } from "./ObjectPage";

function BucketList() {
  const query = useQuery((signal) => buckets.listBuckets({ region: region() }, { signal }), [], { every: 10_000 });
  const [filter, setFilter] = useParam("q");
  return (
    <Page title="Buckets" description="Objects that delivery streams and S3 clients have written, in all regions.">
      <Loaded query={query}>
        {({ buckets: all }) =>
          all.length === 0 ? (
            <Card>
              <Empty
                icon="buckets"
                title="No buckets yet"
                action={
                  <Button variant="primary" to="/delivery?create=1">
                    Create delivery stream
                  </Button>
                }
              >
                A bucket appears when a delivery stream writes to it, or when an S3 client creates it.
              </Empty>
            </Card>
          ) : (
            <Card
              flush
              title={fmt.plural(all.length, "bucket")}
              actions={<SearchInput label="Filter buckets" value={filter} onValue={setFilter} />}
            >
              <Table
                label="Buckets"
                rows={all.filter((b) => b.name.toLowerCase().includes(filter.toLowerCase()))}
                rowKey={(b) => b.name}
                empty="No name matches the filter."
                columns={[
                  {
                    header: "Name",
                    width: "3fr",
                    sort: (b) => b.name,
                    cell: (b) => <Link to={links.bucket(b.name)}>{b.name}</Link>,
                  },
                  { header: "Region", cell: (b) => b.region },
                  { header: "Account", cell: (b) => b.account },
                  {
                    header: "Created",
                    width: 190,
                    align: "right",
                    sort: (b) => b.createdMs,
                    cell: (b) => fmt.dateTime(b.createdMs),
                  },
                ]}
              />
            </Card>
          )
        }
      </Loaded>
    </Page>
  );
}

function BucketPage({ params: { name = "" } }: RouteProps) {
  const [prefix, setPrefix] = useParam("prefix");
  const [recursive, setRecursive] = useParam("recursive");
  const [start, setStart] = useParam("q");
  const folder = folderOf(prefix);
  const crumbs = crumbsTo(name, folder);
  const uri = `s3://${name}/${folder}`;
  function search(text: string) {
    setPrefix(folder);
    setStart(text);
  }
  return (
    <Page
      title={crumbs.at(-1)!.label}
      crumbs={crumbs.slice(0, -1)}
      actions={
        <>
          <CopyButton text={uri}>Copy S3 URI</CopyButton>
          <Button icon="crawlers" to={path(["crawlers"], { create: uri })}>
            Crawl this folder
          </Button>
        </>
      }
    >
      <div class="toolbar">
        <SearchInput label="Name starts with" value={prefix.slice(folder.length) + start} onValue={search} />
        <Checkbox label="Include subfolders" checked={!!recursive} onValue={(on) => setRecursive(on ? "1" : "")} />
      </div>
      <Card flush>
        <ObjectList
          key={`${recursive} ${prefix}${start}`}
          bucket={name}
          prefix={prefix + start}
          recursive={!!recursive}
          empty={
            prefix || start
              ? "No key starts with this prefix. Try a shorter one."
              : "This bucket is empty. Deliver to it, or upload with an S3 client."
          }
        />
      </Card>
    </Page>
  );
}

export const routes: Route[] = [
  { path: "/buckets", component: BucketList },
  { path: "/buckets/:name", component: BucketPage },
  { path: "/buckets/:name/object", component: ObjectPage },
];
