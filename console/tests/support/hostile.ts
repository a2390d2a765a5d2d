/** Text that does harm wherever it is taken for more than text. Each value fits in a partition key. */
export const hostile = {
  /** Has no slash, so it is also one segment of an object's key. */
  html: `"'><img data-injected src=x onerror=alert(1)>`,
  script: `</textarea></script><script data-injected>alert(1)</script>`,
  url: "javascript:alert(1)",
  formula: `=SUM(1,2)&"x"`,
  shell: "'; echo $(echo injected) `echo injected` \"\\",
  path: "a b+c%2F?d=e&f#g",
  unicode: "\u202egnp.exe 日本語 🌊",
  long: "W".repeat(250),
};
