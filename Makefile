# Builds the native parts into build/. `./weave` runs it when a source has changed.
#
#   make             the parts that ship, and build/compile_commands.json for clangd
#   make testing     also the parts that only tests use, in build/testing
#   make sanitized   the datapath, its test hooks and fuzzers with AddressSanitizer and UndefinedBehaviorSanitizer, in build/sanitized
#   make mutated     the thread bench with the mutants that ./test/mutate has written to build/mutation
#   make format      formats C and C++
#   make lint        checks their format, and runs cppcheck
#
# CXX chooses the C++ compiler, and CLANG the one for BPF. With CI=true, warnings are errors.

ifndef locked
# Tests that run side by side each call make, so every goal takes a lock first.
.PHONY: with-lock $(MAKECMDGOALS)
with-lock:
	@mkdir -p build && flock build/make.lock $(MAKE) --no-print-directory -j$(shell nproc) locked=1 $(MAKECMDGOALS)
$(MAKECMDGOALS): with-lock ; @:
else

MAKEFLAGS += --no-builtin-rules
.DELETE_ON_ERROR:
.PHONY: all testing sanitized mutated datapath fuzzers format lint always

out := build
optimize := -O2 -fstack-protector-strong -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2
# Each new compiler brings new warnings, which must not stop a user's build.
warnings := -Wall -Wextra $(if $(filter true,$(CI)),-Werror)
CLANG ?= clang
sanitize :=

sources := $(sort $(wildcard */native/*.cc */native/*/*.cc weave-cli/lab/native/*.cc))
# $(call objects,FOLDER,EXCEPT): the objects of a folder's sources. The folder comes last, so that a deleted source links again.
objects = $(patsubst %.cc,$(out)/objects/%.o,$(filter-out $(addprefix $1/,$2),$(sort $(wildcard $1/*.cc)))) $1
object = $(out)/objects/$1.o
standard := $(out)/objects/standard.h

# $(call flags,SOURCE)
flags = -std=c++23 $(warnings) $(optimize) $(sanitize) -fPIC -fvisibility=hidden -DNAPI_VERSION=9 \
  -isystem node_modules/node-api-headers/include $(flags.$(patsubst %/,%,$(dir $1))) $(flags.$1)
flags.cni/native := -Os -fno-rtti -ffunction-sections -fdata-sections
flags.datapath/native/sessions/aead_boringssl.cc := -isystem build/boringssl/include

# $(call link,FLAGS). Replaces the file by a rename: a router that runs keeps the file that it has loaded.
link = @echo "link $@" && mkdir -p $(@D) && \
  $(CXX) $(sanitize) -Wl,-z,relro,-z,now -Wl,--gc-sections $(filter %.o,$^) $1 -o $@.new && mv $@.new $@

all: $(addprefix $(out)/,datapath.node host.node weave-attach weave-bpf weave-cni weave-datapath weave-line compile_commands.json) \
  $(patsubst host/native/%.c,$(out)/%.o,$(wildcard host/native/*.bpf.c)) ; @:
testing: all datapath ; @:

$(sources:%.cc=$(out)/objects/%.o): $(out)/objects/%.o: %.cc Makefile
	@echo "compile $<" && mkdir -p $(@D) && $(CXX) $(call flags,$<) $(addprefix -include ,$(filter $(standard),$^)) -MMD -MP -c $< -o $@
# Parsing the standard library would take half of the time of most of the datapath's files, so its headers are precompiled.
$(patsubst %.cc,$(out)/objects/%.o,$(filter datapath/%,$(sources))): $(standard)
$(standard): Makefile
	@mkdir -p $(@D) && printf '#include <%s>\n' algorithm array deque functional map memory optional string unordered_map vector >$@ && \
	  $(CXX) $(call flags,$@) -x c++-header $@ -o $@.gch
-include $(sources:%.cc=$(out)/objects/%.d)

# The datapath encrypts with BoringSSL if `./weave --install boringssl` has built it, and otherwise with Debian's OpenSSL.
parts := $(filter-out %/addon/ %/fuzz/ %/testing/,$(sort $(dir $(wildcard datapath/native/*/*.cc))))
thread := $(call objects,datapath/native,main.cc) $(foreach part,$(parts:/=),$(call objects,$(part),aead_%.cc))
openssl := $(call object,datapath/native/sessions/aead_openssl)
cipher := $(openssl)
linkage := -lcrypto
ifneq ($(wildcard build/boringssl),)
cipher := $(call object,datapath/native/sessions/aead_boringssl) build/boringssl/boringssl.o
# Static: it takes less memory, and makes the same system calls on every distribution.
linkage := $(if $(sanitize),,-static-pie)
# A libstdc++ that was built for a glibc before 2.34, as in portable builds of GCC, refers to these functions weakly. A static link
# would leave them out, and the first call would crash the process.
linkage += $(addprefix -u pthread_,create join detach once cond_wait cond_signal cond_broadcast cond_destroy key_delete)
$(call object,datapath/native/sessions/aead_boringssl): build/boringssl/boringssl.o
build/boringssl/boringssl.o: datapath/native/boringssl.sh
	sh $< && touch $@
else
sources := $(filter-out %/aead_boringssl.cc,$(sources))
endif
# Changes when the choice changes, so that the datapath links again.
$(out)/objects/cipher: always
	@mkdir -p $(@D) && { echo '$(cipher)' | cmp -s - $@ || echo '$(cipher)' >$@; }

main := $(call object,datapath/native/main)
values := $(call object,datapath/native/addon/addon_values)
hooks := $(out)/testing/hooks.node $(out)/testing/hooks-openssl.node
datapath: $(addprefix $(out)/,weave-datapath testing/weave-datapath-openssl testing/confine testing/thread-bench \
  testing/path-histories) $(hooks) ; @:
$(out)/weave-datapath: $(main) $(thread) $(cipher) $(out)/objects/cipher
	$(call link,-l:libsodium.a $(linkage))
$(out)/datapath.node: $(foreach name,addon/addon process/descriptors process/socket_holder io/tap_handover io/tap_device,\
  $(call object,datapath/native/$(name))) $(values)
	$(call link,-shared)
$(out)/testing/weave-datapath-openssl: $(main) $(thread) $(openssl)
	$(call link,-l:libsodium.a -lcrypto)
$(out)/testing/confine: $(call object,datapath/native/testing/confine) $(call object,datapath/native/process/sandbox)
	$(call link)
bench := $(call object,datapath/native/testing/thread_bench) $(thread) $(openssl)
$(out)/testing/thread-bench: $(bench)
	$(call link,-l:libsodium.a -lcrypto)
# The first definition of a function counts, so path_histories.cc can replace one.
$(out)/testing/path-histories: $(call object,datapath/native/testing/path_histories) $(thread) $(cipher) $(out)/objects/cipher
	$(call link,-z muldefs $(foreach name,clock_gettime sendmsg connect getsockname,-Xlinker --wrap=$(name)) -l:libsodium.a -lcrypto)
# The first definition of a function counts, so the mutated ones replace those in the other objects.
mutated: build/mutation/thread-bench ; @:
build/mutation/thread-bench: build/mutation/mutated.o $(bench)
	$(call link,-z muldefs -l:libsodium.a -lcrypto)
build/mutation/mutated.o: build/mutation/mutated.cc test/mutation/switches.h
	@echo "compile $<" && $(CXX) -std=c++23 -fPIC -fvisibility=hidden -include test/mutation/switches.h -c $< -o $@
$(out)/testing/hooks.node: $(cipher) $(out)/objects/cipher
$(out)/testing/hooks-openssl.node: $(openssl)
# -Bsymbolic binds libsodium and BoringSSL inside the addon. Node has functions of the same names.
hooks_flags := -shared -Wl,-Bsymbolic -Wl,--exclude-libs,ALL -l:libsodium.a
$(hooks): $(call object,datapath/native/testing/hooks) $(values) $(thread)
	$(call link,$(hooks_flags))

$(out)/host.node: $(call objects,host/native,attach.cc bpf_loader.cc)
	$(call link,-shared)
# Static: it starts in a third of the time.
$(out)/weave-attach: $(call object,host/native/attach)
	$(call link,-static)
# Static: it runs in any mount namespace.
$(out)/weave-cni: $(call objects,cni/native)
	$(call link,-static -s)
$(out)/weave-line: $(call objects,weave-cli/lab/native)
	$(call link)

# The only program with libbpf (decision 0153). Newer releases of libelf also need zstd.
$(out)/weave-bpf: $(call object,host/native/bpf_loader)
	$(call link,-static -s -lbpf -lelf -lz $(shell grep -qs zstd /usr/lib/*/pkgconfig/libelf.pc && echo -lzstd))
# libbpf reads types from the debug information, which must not contain the path of the clone. With a later -mcpu, newer releases of
# clang use atomic instructions that Linux 5.10 lacks.
$(out)/%.bpf.o: host/native/%.bpf.c $(wildcard host/native/*.bpf.h) host/native/drop_counts.h Makefile
	@echo "compile $<" && mkdir -p $(@D) && $(CLANG) -target bpf -mcpu=v2 -O2 -g -fdebug-prefix-map="$$PWD"=. $(warnings) \
	  -idirafter /usr/include/$(shell uname -m)-linux-gnu -c $< -o $@.new && mv $@.new $@

# The check vptr makes system calls that the sandbox refuses.
sanitized:
	@$(MAKE) datapath fuzzers out=build/sanitized optimize='-O1 -g -fno-omit-frame-pointer -D_GLIBCXX_ASSERTIONS' \
	  sanitize='-fsanitize=address,undefined -fno-sanitize=vptr -fno-sanitize-recover=all'
fuzzers: $(patsubst datapath/native/%.cc,$(out)/%,$(wildcard datapath/native/fuzz/*.cc)) ; @:
$(out)/fuzz/%: $(call object,datapath/native/fuzz/%) $(thread) $(openssl)
	$(call link,-l:libsodium.a -lcrypto -lpthread)

command = {"directory": "$(CURDIR)", "file": "$1", "command": "g++ $(call flags,$1) -c $1"}
$(out)/compile_commands.json: Makefile $(sort $(dir $(sources)))
	@printf '%s\n' $(foreach source,$(sources),'$(call command,$(source)),') | sed '1s/^/[/; $$s/,$$/]/' >$@

formatted = $(wildcard $(shell git ls-files --cached --others --exclude-standard '*.cc' '*.h' '*.c'))
format:
	@clang-format -i $(formatted)
# cppcheck 2.10 cannot parse literals such as 1_ms, so it reads a copy without their units.
lint:
	@clang-format --dry-run -Werror $(formatted)
	@rm -rf build/lint && mkdir build/lint && cp --parents $(formatted) build/lint
	@cd build/lint && sed -Ei 's/\b([0-9]+)_m?s\b/\1ULL/g' $(formatted) && \
	  cppcheck -q -j$(shell nproc) --std=c++20 --library=posix --enable=warning,performance,portability --inline-suppr \
	  --error-exitcode=1 --template=gcc -D__x86_64__ '-Dbpf_object__for_each_program(a,b)=' '-Dbpf_object__for_each_map(a,b)=' $(sources)

endif
