// Generated from datapath/wire.proto by base/generate-wire.sh. Do not edit.
import * as $protobuf from "protobufjs";
import Long = require("long");

export namespace weave_session {

    interface ISessionMessage extends weave_session.SessionMessage.$Properties {
    }

    class SessionMessage {
        constructor(properties?: weave_session.SessionMessage.$Properties);
        $unknowns?: Uint8Array[];
        init?: (weave_session.Init.$Properties|null);
        reply?: (weave_session.Reply.$Properties|null);
        close?: (weave_session.Close.$Properties|null);
        refusal?: (weave_session.Refusal.$Properties|null);
        static encode(message: weave_session.SessionMessage.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): weave_session.SessionMessage & weave_session.SessionMessage.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace SessionMessage {
        interface $Properties {
            init?: (weave_session.Init.$Properties|null);
            reply?: (weave_session.Reply.$Properties|null);
            close?: (weave_session.Close.$Properties|null);
            refusal?: (weave_session.Refusal.$Properties|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = weave_session.SessionMessage.$Properties;
    }

    interface IInit extends weave_session.Init.$Properties {
    }

    class Init {
        constructor(properties?: weave_session.Init.$Properties);
        $unknowns?: Uint8Array[];
        index: number;
        ephemeral: Uint8Array;
        suites: string[];
        meshId: Uint8Array;
        settings: Uint8Array;
        kem: Uint8Array;
        sequence: number;
        static encode(message: weave_session.Init.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): weave_session.Init & weave_session.Init.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Init {
        interface $Properties {
            index?: (number|null);
            ephemeral?: (Uint8Array|null);
            suites?: (string[]|null);
            meshId?: (Uint8Array|null);
            settings?: (Uint8Array|null);
            kem?: (Uint8Array|null);
            sequence?: (number|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = weave_session.Init.$Properties;
    }

    interface IReply extends weave_session.Reply.$Properties {
    }

    class Reply {
        constructor(properties?: weave_session.Reply.$Properties);
        $unknowns?: Uint8Array[];
        initIndex: number;
        index: number;
        ephemeral: Uint8Array;
        suite: string;
        settings: Uint8Array;
        kem: Uint8Array;
        sequence: number;
        static encode(message: weave_session.Reply.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): weave_session.Reply & weave_session.Reply.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Reply {
        interface $Properties {
            initIndex?: (number|null);
            index?: (number|null);
            ephemeral?: (Uint8Array|null);
            suite?: (string|null);
            settings?: (Uint8Array|null);
            kem?: (Uint8Array|null);
            sequence?: (number|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = weave_session.Reply.$Properties;
    }

    interface ISettings extends weave_session.Settings.$Properties {
    }

    class Settings {
        constructor(properties?: weave_session.Settings.$Properties);
        $unknowns?: Uint8Array[];
        overlayMtu: number;
        relayOff: boolean;
        fastPath?: (weave_session.FastPath.$Properties|null);
        pairShare: Uint8Array;
        keepsPath: boolean;
        static encode(message: weave_session.Settings.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): weave_session.Settings & weave_session.Settings.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Settings {
        interface $Properties {
            overlayMtu?: (number|null);
            relayOff?: (boolean|null);
            fastPath?: (weave_session.FastPath.$Properties|null);
            pairShare?: (Uint8Array|null);
            keepsPath?: (boolean|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = weave_session.Settings.$Properties;
    }

    interface IFastPath extends weave_session.FastPath.$Properties {
    }

    class FastPath {
        constructor(properties?: weave_session.FastPath.$Properties);
        $unknowns?: Uint8Array[];
        consents: boolean;
        port: number;
        hostAddress: number;
        tunnels?: (weave_session.Tunnels.$Properties|null);
        static encode(message: weave_session.FastPath.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): weave_session.FastPath & weave_session.FastPath.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace FastPath {
        interface $Properties {
            consents?: (boolean|null);
            port?: (number|null);
            hostAddress?: (number|null);
            tunnels?: (weave_session.Tunnels.$Properties|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = weave_session.FastPath.$Properties;
    }

    interface ITunnels extends weave_session.Tunnels.$Properties {
    }

    class Tunnels {
        constructor(properties?: weave_session.Tunnels.$Properties);
        $unknowns?: Uint8Array[];
        vxlan: number;
        ipip: number;
        static encode(message: weave_session.Tunnels.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): weave_session.Tunnels & weave_session.Tunnels.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Tunnels {
        interface $Properties {
            vxlan?: (number|null);
            ipip?: (number|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = weave_session.Tunnels.$Properties;
    }

    interface IRefusal extends weave_session.Refusal.$Properties {
    }

    class Refusal {
        constructor(properties?: weave_session.Refusal.$Properties);
        $unknowns?: Uint8Array[];
        initIndex: number;
        reason: string;
        suites: string[];
        sequence: number;
        static encode(message: weave_session.Refusal.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): weave_session.Refusal & weave_session.Refusal.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Refusal {
        interface $Properties {
            initIndex?: (number|null);
            reason?: (string|null);
            suites?: (string[]|null);
            sequence?: (number|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = weave_session.Refusal.$Properties;
    }

    interface IClose extends weave_session.Close.$Properties {
    }

    class Close {
        constructor(properties?: weave_session.Close.$Properties);
        $unknowns?: Uint8Array[];
        index: number;
        static encode(message: weave_session.Close.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): weave_session.Close & weave_session.Close.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Close {
        interface $Properties {
            index?: (number|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = weave_session.Close.$Properties;
    }
}
