/** The numbers of the attributes in linux/netfilter/nf_tables.h: `nfta.setElem.keyEnd` is NFTA_SET_ELEM_KEY_END. */
export const nfta = {
  table: { flags: 2 },
  chain: { name: 3, hook: 4, policy: 5, type: 7 },
  hook: { hooknum: 1, priority: 2, dev: 3 },
  rule: { chain: 2, handle: 3, expressions: 4 },
  list: { elem: 1 },
  set: {
    name: 2,
    flags: 3,
    keyType: 4,
    keyLen: 5,
    dataType: 6,
    dataLen: 7,
    desc: 9,
    id: 10,
    timeout: 11,
    userdata: 13,
    expr: 17,
  },
  setDesc: { size: 1, concat: 2 },
  setField: { len: 1 },
  setElemList: { set: 2, elements: 3, setId: 4 },
  setElem: { key: 1, data: 2, flags: 3, timeout: 4, expiration: 5, expr: 7, keyEnd: 10 },
  obj: { name: 2, type: 3, data: 4 },
  counter: { bytes: 1, packets: 2 },
  expr: { name: 1, data: 2 },
  data: { value: 1, verdict: 2 },
  verdict: { code: 1, chain: 2 },
} as const;

/** The attribute that names the table. It has this number in all messages: NFTA_TABLE_NAME, NFTA_CHAIN_TABLE, etc. */
export const tableAttribute = 1;
/** The object type of a named counter (NFT_OBJECT_COUNTER). */
export const counterObject = 1;
/** The flag of a set element that marks the end of an interval (NFT_SET_ELEM_INTERVAL_END). */
export const endOfInterval = 1;
