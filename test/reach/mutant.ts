/** The edit that lets containers send any IPv4 option again (docs/design/packet-filter.md#ip-options-and-extension-headers). */
export const withoutOptionsCheck = {
  file: "host/spoofing/header-rules.ts",
  find: '  [hasOptions, jump("ip_options")],\n',
  replace: "",
};
