// build/bpf.node, for datapath/flood-filter/bpf.ts only: the calls of libbpf. An addon of its own, so that a router that uses no BPF program does not
// load libbpf, and runs where it is missing. A negative number in answer is an errno.
#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <fcntl.h>

#include <cerrno>

#include "addon.h"

namespace weave {
namespace {

// The kernel reads and writes the map's key and value sizes, regardless of the buffers' lengths. Per-CPU maps never fit.
bool fits(int map, const Bytes &key, const Bytes *value) {
  bpf_map_info about{};
  uint32_t length = sizeof about;
  if (bpf_obj_get_info_by_fd(map, &about, &length) != 0) return false;
  const bool isPlain = about.type == BPF_MAP_TYPE_HASH || about.type == BPF_MAP_TYPE_ARRAY || about.type == BPF_MAP_TYPE_LRU_HASH;
  return isPlain && key.length == about.key_size && (value == nullptr || value->length == about.value_size);
}

// load(bytes of an object file): the descriptors of its programs and maps, by name.
napi_value load(napi_env env, napi_callback_info info) {
  const Bytes file = bytesArgument<0>(env, info);
  bpf_object *object = bpf_object__open_mem(file.start, file.length, nullptr);
  if (object == nullptr) return integer(env, -errno);
  const int error = bpf_object__load(object);
  napi_value result = integer(env, error);
  if (error == 0) {
    napi_create_object(env, &result);
    const auto keep = [&](const char *name, int descriptor) {
      napi_set_named_property(env, result, name, integer(env, fcntl(descriptor, F_DUPFD_CLOEXEC, 0)));
    };
    bpf_program *program = nullptr;
    bpf_object__for_each_program(program, object) keep(bpf_program__name(program), bpf_program__fd(program));
    bpf_map *map = nullptr;
    bpf_object__for_each_map(map, object) keep(bpf_map__name(map), bpf_map__fd(map));
  }
  bpf_object__close(object);
  return result;
}

// setElement(map, key, value)
napi_value setElement(napi_env env, napi_callback_info info) {
  const int map = argument<0>(env, info);
  const Bytes key = bytesArgument<1>(env, info), value = bytesArgument<2>(env, info);
  return integer(env, fits(map, key, &value) ? bpf_map_update_elem(map, key.start, value.start, BPF_ANY) : -EINVAL);
}

// readElement(map, key, room for the value)
napi_value readElement(napi_env env, napi_callback_info info) {
  const int map = argument<0>(env, info);
  const Bytes key = bytesArgument<1>(env, info), value = bytesArgument<2>(env, info);
  return integer(env, fits(map, key, &value) ? bpf_map_lookup_elem(map, key.start, value.start) : -EINVAL);
}

// deleteElement(map, key)
napi_value deleteElement(napi_env env, napi_callback_info info) {
  const int map = argument<0>(env, info);
  const Bytes key = bytesArgument<1>(env, info);
  return integer(env, fits(map, key, nullptr) ? bpf_map_delete_elem(map, key.start) : -EINVAL);
}

// link(program, interface index, bpf_attach_type, flags): a descriptor.
napi_value link(napi_env env, napi_callback_info info) {
  bpf_link_create_opts options{};
  options.sz = sizeof options;
  options.flags = static_cast<uint32_t>(argument<3>(env, info));
  const auto type = static_cast<bpf_attach_type>(argument<2>(env, info));
  return integer(env, bpf_link_create(argument<0>(env, info), argument<1>(env, info), type, &options));
}

}  // namespace
}  // namespace weave

NAPI_MODULE_INIT() {
  // Its messages would land between the lines of the router's log. `bpftool prog load` shows them.
  libbpf_set_print(nullptr);
  weave::define(env, exports, "load", weave::load);
  weave::define(env, exports, "setElement", weave::setElement);
  weave::define(env, exports, "readElement", weave::readElement);
  weave::define(env, exports, "deleteElement", weave::deleteElement);
  weave::define(env, exports, "link", weave::link);
  return exports;
}
