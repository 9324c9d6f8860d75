// Loads BPF programs and accesses their maps, for host/filter/bpf.ts. A negative result is a negated errno.
#include "addon.h"
#include "bpf_object.h"

namespace weave {
namespace {

// loadBpf(directory, name): returns an object with the descriptors by name, a negative errno, or undefined if the loader
// weave-bpf did not reply.
napi_value loadBpf(napi_env env, napi_callback_info info) {
  const BpfObject object = BpfLoading(textArgument<0>(env, info), textArgument<1>(env, info)).finish();
  if (!object.hasReply) return nullptr;
  if (object.error != 0) return integer(env, -object.error);
  napi_value result = nullptr;
  napi_create_object(env, &result);
  for (const auto &[name, descriptor] : object.descriptors)
    napi_set_named_property(env, result, name.c_str(), integer(env, descriptor));
  return result;
}

// Whether the buffers have exactly the map's key and value sizes. The kernel accesses that many bytes, regardless of
// the buffers' lengths. Other map types, such as per-CPU maps, are rejected.
bool fits(int map, const Bytes &key, const Bytes *value) {
  const bpf_map_info about = describeMap(map);
  const bool isPlain = about.type == BPF_MAP_TYPE_HASH || about.type == BPF_MAP_TYPE_ARRAY || about.type == BPF_MAP_TYPE_LRU_HASH;
  return isPlain && key.length == about.key_size && (value == nullptr || value->length == about.value_size);
}

// Implements setBpfElement(map, key, value), readBpfElement(map, key, output buffer) and deleteBpfElement(map, key).
template <bpf_cmd command>
napi_value onElement(napi_env env, napi_callback_info info) {
  constexpr bool hasValue = command != BPF_MAP_DELETE_ELEM;
  const int map = argument<0>(env, info);
  const Bytes key = bytesArgument<1>(env, info);
  const Bytes value = hasValue ? bytesArgument<2>(env, info) : Bytes{};
  if (!fits(map, key, hasValue ? &value : nullptr)) return integer(env, -EINVAL);
  bpf_attr request = emptyBpfRequest();
  request.map_fd = map;
  request.key = reinterpret_cast<uintptr_t>(key.start);
  request.value = reinterpret_cast<uintptr_t>(value.start);
  return integer(env, bpf(command, request));
}

// linkBpf(program, interface index, bpf_attach_type, flags): attaches the program, and returns the link's descriptor.
napi_value linkBpf(napi_env env, napi_callback_info info) {
  bpf_attr request = emptyBpfRequest();
  request.link_create.prog_fd = argument<0>(env, info);
  request.link_create.target_ifindex = argument<1>(env, info);
  request.link_create.attach_type = argument<2>(env, info);
  request.link_create.flags = argument<3>(env, info);
  return integer(env, bpf(BPF_LINK_CREATE, request));
}

}  // namespace

void defineBpf(napi_env env, napi_value exports) {
  define(env, exports, "loadBpf", loadBpf);
  define(env, exports, "setBpfElement", onElement<BPF_MAP_UPDATE_ELEM>);
  define(env, exports, "readBpfElement", onElement<BPF_MAP_LOOKUP_ELEM>);
  define(env, exports, "deleteBpfElement", onElement<BPF_MAP_DELETE_ELEM>);
  define(env, exports, "linkBpf", linkBpf);
}

}  // namespace weave
