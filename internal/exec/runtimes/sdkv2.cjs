// Makes version 2 of the AWS SDK for JavaScript follow AWS_ENDPOINT_URL, as the other SDKs do.
// Otherwise a handler would send its data to AWS.
"use strict";

// This SDK never signs Content-Type. Strict nodes of earlier releases, which a handler may call, require that except for S3.
function signContentType(signer) {
  const signable = signer.isSignableHeader;
  signer.isSignableHeader = function (name) {
    return (name === "content-type" && this.serviceName !== "s3") || signable.call(this, name);
  };
}

function patch(AWS) {
  const initialize = AWS.Service?.prototype?.initialize;
  if (!initialize) return;
  let signerPatched = false;
  AWS.Service.prototype.initialize = function (config) {
    if (!signerPatched) signContentType(AWS.Signers.V4.prototype); // it is defined after AWS.Service
    signerPatched = true;
    const given = (key) => config?.[key] ?? AWS.config[this.serviceIdentifier]?.[key] ?? AWS.config[key];
    const service = String(this.api?.serviceId).toUpperCase().replace(/\W/g, "_");
    const endpoint = process.env[`AWS_ENDPOINT_URL_${service}`] || process.env.AWS_ENDPOINT_URL;
    if (!endpoint || given("endpoint")) return initialize.call(this, config);
    // With an endpoint, S3 would put the bucket into the host name, and presign with signature version 2.
    const s3 = this.serviceIdentifier === "s3" && { s3ForcePathStyle: true, signatureVersion: given("signatureVersion") ?? "v4" };
    return initialize.call(this, { ...config, ...s3, endpoint });
  };
}

// A bundler hides the SDK from `require`, but keeps its property names. Every copy of the SDK assigns
// AWS.ResourceWaiter once, after AWS.Service and before it creates a client, so an inherited setter sees them all.
Object.defineProperty(Object.prototype, "ResourceWaiter", {
  configurable: true,
  set(value) {
    Object.defineProperty(this, "ResourceWaiter", { value, configurable: true, enumerable: true, writable: true });
    patch(this);
  },
});
