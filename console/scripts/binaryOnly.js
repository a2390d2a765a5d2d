const contents = `
export { fromBinary, toBinary } from "@bufbuild/protobuf";
export function fromJsonString() {
  throw new Error("the console's transport supports only the binary format");
}
export const toJsonString = fromJsonString;
`;

/**
 * An esbuild plugin that keeps protobuf's JSON codec out of the bundle. The transport uses only the binary format, but
 * Connect chooses the format at run time, so the bundler cannot tell that the codec is unused.
 */
export const binaryOnly = {
  name: "binaryOnly",
  setup(build) {
    build.onResolve({ filter: /^@bufbuild\/protobuf$/ }, ({ importer }) =>
      importer.endsWith("/@connectrpc/connect/dist/esm/protocol/serialization.js")
        ? { path: "protobuf", namespace: "binaryOnly" }
        : undefined,
    );
    build.onLoad({ filter: /^/, namespace: "binaryOnly" }, () => ({ contents, resolveDir: "." }));
  },
};
