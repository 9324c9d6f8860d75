/**
 * The gate in classic BPF, for a kernel that refuses gate.bpf.c, as it does in a user namespace
 * (docs/design/kernel.md#unprivileged-containers). Classic programs need only CAP_NET_ADMIN. They cannot tag a frame,
 * remove its mark or count it, so they serve only on devices that carry nothing but our frames.
 */
#pragma once

#include <linux/filter.h>
#include <linux/if_ether.h>
#include <linux/pkt_cls.h>

#include <cstdint>
#include <vector>

namespace weave::classic {

/** The packet mark of a frame that all rules have accepted. It must equal `acceptedMark` in host/devices/bridge.ts. */
constexpr uint32_t acceptedMark = 0x20;
constexpr uint32_t markField = static_cast<uint32_t>(SKF_AD_OFF + SKF_AD_MARK);
constexpr uint32_t protocolField = static_cast<uint32_t>(SKF_AD_OFF + SKF_AD_PROTOCOL);
constexpr sock_filter pass = BPF_STMT(BPF_RET | BPF_K, static_cast<uint32_t>(TC_ACT_UNSPEC));
constexpr sock_filter drop = BPF_STMT(BPF_RET | BPF_K, TC_ACT_SHOT);

/** Drops each frame that the rules have not marked. */
inline const std::vector<sock_filter> strictExit = {
    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, markField),
    BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, acceptedMark, 0, 1),
    pass,
    drop,
};

/**
 * Drops IP, ARP and VLAN frames to the link-local addresses 01:80:c2:00:00:0x, as `bypassesBridge` in gate.bpf.h does.
 * The last two arguments of a jump are the numbers of instructions to skip if its condition is true, and if it is
 * false.
 */
inline const std::vector<sock_filter> ingress = {
    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, 0),
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, 0x0180c200, 0, 8),
    BPF_STMT(BPF_LD | BPF_H | BPF_ABS, 4),
    BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, 0xfff0, 6, 0),
    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, protocolField),
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ETH_P_IP, 5, 0),
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ETH_P_IPV6, 4, 0),
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ETH_P_ARP, 3, 0),
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ETH_P_8021Q, 2, 0),
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ETH_P_8021AD, 1, 0),
    pass,
    drop,
};

}  // namespace weave::classic
