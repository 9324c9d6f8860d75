// Generated from gossip/wire.proto by base/generate-wire.sh. Do not edit.
import * as $protobuf from "protobufjs";
import Long = require("long");

export namespace gossip {

    interface IEnvelope extends gossip.Envelope.$Properties {
    }

    class Envelope {
        constructor(properties?: gossip.Envelope.$Properties);
        $unknowns?: Uint8Array[];
        hopLimit: number;
        root: Uint8Array;
        broadcast: Uint8Array;
        unicast: Uint8Array;
        signature: Uint8Array;
        summary?: (gossip.Summary.$Properties|null);
        digest?: (gossip.Digest.$Properties|null);
        difference?: (gossip.Difference.$Properties|null);
        static encode(message: gossip.Envelope.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): gossip.Envelope & gossip.Envelope.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Envelope {
        interface $Properties {
            hopLimit?: (number|null);
            root?: (Uint8Array|null);
            broadcast?: (Uint8Array|null);
            unicast?: (Uint8Array|null);
            signature?: (Uint8Array|null);
            summary?: (gossip.Summary.$Properties|null);
            digest?: (gossip.Digest.$Properties|null);
            difference?: (gossip.Difference.$Properties|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = gossip.Envelope.$Properties;
    }

    interface IBroadcast extends gossip.Broadcast.$Properties {
    }

    class Broadcast {
        constructor(properties?: gossip.Broadcast.$Properties);
        $unknowns?: Uint8Array[];
        source: Uint8Array;
        nonce: Uint8Array;
        channel: string;
        payload: Uint8Array;
        static encode(message: gossip.Broadcast.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): gossip.Broadcast & gossip.Broadcast.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Broadcast {
        interface $Properties {
            source?: (Uint8Array|null);
            nonce?: (Uint8Array|null);
            channel?: (string|null);
            payload?: (Uint8Array|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = gossip.Broadcast.$Properties;
    }

    interface IUnicast extends gossip.Unicast.$Properties {
    }

    class Unicast {
        constructor(properties?: gossip.Unicast.$Properties);
        $unknowns?: Uint8Array[];
        source: Uint8Array;
        destination: Uint8Array;
        nonce: Uint8Array;
        channel: string;
        payload: Uint8Array;
        static encode(message: gossip.Unicast.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): gossip.Unicast & gossip.Unicast.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Unicast {
        interface $Properties {
            source?: (Uint8Array|null);
            destination?: (Uint8Array|null);
            nonce?: (Uint8Array|null);
            channel?: (string|null);
            payload?: (Uint8Array|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = gossip.Unicast.$Properties;
    }

    interface ISummary extends gossip.Summary.$Properties {
    }

    class Summary {
        constructor(properties?: gossip.Summary.$Properties);
        $unknowns?: Uint8Array[];
        channels: gossip.ChannelHash.$Properties[];
        answer: boolean;
        static encode(message: gossip.Summary.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): gossip.Summary & gossip.Summary.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Summary {
        interface $Properties {
            channels?: (gossip.ChannelHash.$Properties[]|null);
            answer?: (boolean|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = gossip.Summary.$Properties;
    }

    interface IChannelHash extends gossip.ChannelHash.$Properties {
    }

    class ChannelHash {
        constructor(properties?: gossip.ChannelHash.$Properties);
        $unknowns?: Uint8Array[];
        channel: string;
        hash: Uint8Array;
        static encode(message: gossip.ChannelHash.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): gossip.ChannelHash & gossip.ChannelHash.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace ChannelHash {
        interface $Properties {
            channel?: (string|null);
            hash?: (Uint8Array|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = gossip.ChannelHash.$Properties;
    }

    interface IDigest extends gossip.Digest.$Properties {
    }

    class Digest {
        constructor(properties?: gossip.Digest.$Properties);
        $unknowns?: Uint8Array[];
        channel: string;
        digest: Uint8Array;
        round: number;
        static encode(message: gossip.Digest.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): gossip.Digest & gossip.Digest.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Digest {
        interface $Properties {
            channel?: (string|null);
            digest?: (Uint8Array|null);
            round?: (number|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = gossip.Digest.$Properties;
    }

    interface IDifference extends gossip.Difference.$Properties {
    }

    class Difference {
        constructor(properties?: gossip.Difference.$Properties);
        $unknowns?: Uint8Array[];
        channel: string;
        payload: Uint8Array;
        last: boolean;
        static encode(message: gossip.Difference.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): gossip.Difference & gossip.Difference.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Difference {
        interface $Properties {
            channel?: (string|null);
            payload?: (Uint8Array|null);
            last?: (boolean|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = gossip.Difference.$Properties;
    }
}
