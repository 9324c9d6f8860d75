/**
 * build/weave-bpf FILE: loads a compiled BPF object with libbpf, sends the descriptors of its programs and maps to the
 * socket that is its standard output (bpf_object.h), and ends. No other part of weave contains libbpf (decision 0153).
 *
 * Run it in a terminal to see why a kernel refuses an object: it prints the verifier's log. It attaches nothing.
 */
#include <bpf/libbpf.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include <cstdio>
#include <vector>

#include "bpf_object.h"

// The libelf.a of elfutils 0.192, which Debian 13 has, calls these two functions but does not contain them. They set up and
// free a tree that only elf_getdata_rawchunk() fills, and libbpf does not call that. A complete libelf.a overrides them.
extern "C" {
[[gnu::weak]] void eu_search_tree_init(void * /*tree*/) {}
[[gnu::weak]] void eu_search_tree_fini(void * /*tree*/, void (* /*freeNode*/)(void *)) {}
}

namespace weave {
namespace {

/**
 * Opens or creates this network namespace's map of drop counts. Returns its descriptor, or a negative errno. Containers
 * keep the programs of an earlier router, and those programs keep their map. So an existing map is reused. It is found
 * by its name, which contains the namespace's inode number.
 */
int openDropMap(const bpf_map *declared) {
  struct stat netns {};
  if (stat("/proc/self/ns/net", &netns) != 0) return -errno;
  bpf_attr creation = emptyBpfRequest();
  snprintf(creation.map_name, sizeof creation.map_name, "weave_%x", static_cast<unsigned>(netns.st_ino));
  creation.map_type = bpf_map__type(declared);
  creation.key_size = bpf_map__key_size(declared);
  creation.value_size = bpf_map__value_size(declared);
  creation.max_entries = bpf_map__max_entries(declared);
  for (bpf_attr next = emptyBpfRequest(); bpf(BPF_MAP_GET_NEXT_ID, next) == 0; next.start_id = next.next_id) {
    bpf_attr byId = emptyBpfRequest();
    byId.map_id = next.next_id;
    const int map = bpf(BPF_MAP_GET_FD_BY_ID, byId);
    const bpf_map_info found = describeMap(map);
    if (strcmp(found.name, creation.map_name) == 0 && found.value_size == creation.value_size) return map;
    close(map);
  }
  return bpf(BPF_MAP_CREATE, creation);
}

/** Loads the object, and stores the descriptors of its maps and programs by name. Returns 0, or a negative errno. */
int load(bpf_object *object, std::map<std::string, int> &descriptors) {
  // Read the maps' names from the source first, because a reused map takes on the name that it has in the kernel.
  std::map<std::string, bpf_map *> maps;
  bpf_map *map = nullptr;
  bpf_object__for_each_map(map, object) maps[bpf_map__name(map)] = map;
  if (const auto drops = maps.find("drops"); drops != maps.end()) {
    const int shared = openDropMap(drops->second);
    const int error = shared < 0 ? shared : bpf_map__reuse_fd(drops->second, shared);
    if (error != 0) return error;
  }
  if (const int error = bpf_object__load(object); error != 0) return error;
  for (const auto &[name, loaded] : maps) descriptors[name] = bpf_map__fd(loaded);
  bpf_program *program = nullptr;
  bpf_object__for_each_program(program, object) descriptors[bpf_program__name(program)] = bpf_program__fd(program);
  return 0;
}

bool sendReply(int error, const std::map<std::string, int> &descriptors) {
  LoaderReply reply{error, {}};
  std::vector<int> numbers;
  for (const auto &[name, descriptor] : descriptors) {
    if (numbers.size() == LoaderReply::descriptorsMax || name.size() >= sizeof reply.names[0]) return false;
    name.copy(reply.names[numbers.size()], name.size());
    numbers.push_back(descriptor);
  }
  iovec content{&reply, sizeof reply};
  alignas(cmsghdr) char control[CMSG_SPACE(sizeof(int) * LoaderReply::descriptorsMax)] = {};
  msghdr message{};
  message.msg_iov = &content;
  message.msg_iovlen = 1;
  if (const size_t bytes = numbers.size() * sizeof(int); bytes > 0) {
    message.msg_control = control;
    message.msg_controllen = CMSG_SPACE(bytes);
    cmsghdr *rights = CMSG_FIRSTHDR(&message);
    rights->cmsg_len = CMSG_LEN(bytes);
    rights->cmsg_level = SOL_SOCKET;
    rights->cmsg_type = SCM_RIGHTS;
    memcpy(CMSG_DATA(rights), numbers.data(), bytes);
  }
  return sendmsg(STDOUT_FILENO, &message, 0) >= 0 || errno == ENOTSOCK;
}

}  // namespace
}  // namespace weave

int main(int count, char **arguments) {
  if (count != 2) {
    fputs("usage: weave-bpf FILE.bpf.o\n", stderr);
    return 64;
  }
  // Before Linux 5.11, all BPF programs and maps of a user count against RLIMIT_MEMLOCK.
  const rlimit unlimited{RLIM_INFINITY, RLIM_INFINITY};
  setrlimit(RLIMIT_MEMLOCK, &unlimited);
  bpf_object *object = bpf_object__open_file(arguments[1], nullptr);
  // Exit without a reply if the file is missing or damaged. The caller would take an error reply to mean that the
  // kernel refused the object.
  if (libbpf_get_error(object) != 0) return 66;
  std::map<std::string, int> descriptors;
  int error = -weave::load(object, descriptors);
  // libbpf has some error numbers of its own, which the receiver could not name.
  if (error >= __LIBBPF_ERRNO__START) error = EINVAL;
  if (error != 0) fprintf(stderr, "weave-bpf: cannot load %s: %s\n", arguments[1], strerror(error));
  return weave::sendReply(error, descriptors) && error == 0 ? 0 : 1;
}
