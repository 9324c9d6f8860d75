// Generated from crypto/wire.proto by base/generate-wire.sh. Do not edit.
import * as $protobuf from "protobufjs";
import Long = require("long");

export namespace weave_crypto {

    interface IHandshakeFrame extends weave_crypto.HandshakeFrame.$Properties {
    }

    class HandshakeFrame {
        constructor(properties?: weave_crypto.HandshakeFrame.$Properties);
        $unknowns?: Uint8Array[];
        hello?: (weave_crypto.Hello.$Properties|null);
        proof: Uint8Array[];
        refusal?: (weave_crypto.Refusal.$Properties|null);
        static encode(message: weave_crypto.HandshakeFrame.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): weave_crypto.HandshakeFrame & weave_crypto.HandshakeFrame.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace HandshakeFrame {
        interface $Properties {
            hello?: (weave_crypto.Hello.$Properties|null);
            proof?: (Uint8Array[]|null);
            refusal?: (weave_crypto.Refusal.$Properties|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = weave_crypto.HandshakeFrame.$Properties;
    }

    interface IHello extends weave_crypto.Hello.$Properties {
    }

    class Hello {
        constructor(properties?: weave_crypto.Hello.$Properties);
        $unknowns?: Uint8Array[];
        offer: Uint8Array;
        share: Uint8Array[];
        kem: Uint8Array;
        static encode(message: weave_crypto.Hello.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): weave_crypto.Hello & weave_crypto.Hello.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Hello {
        interface $Properties {
            offer?: (Uint8Array|null);
            share?: (Uint8Array[]|null);
            kem?: (Uint8Array|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = weave_crypto.Hello.$Properties;
    }

    interface IOffer extends weave_crypto.Offer.$Properties {
    }

    class Offer {
        constructor(properties?: weave_crypto.Offer.$Properties);
        $unknowns?: Uint8Array[];
        protocol: string;
        role: number;
        versionMin: number;
        versionMax: number;
        passwordRequired: boolean;
        id: Uint8Array;
        meshId: Uint8Array;
        nonce: Uint8Array;
        static encode(message: weave_crypto.Offer.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): weave_crypto.Offer & weave_crypto.Offer.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Offer {
        interface $Properties {
            protocol?: (string|null);
            role?: (number|null);
            versionMin?: (number|null);
            versionMax?: (number|null);
            passwordRequired?: (boolean|null);
            id?: (Uint8Array|null);
            meshId?: (Uint8Array|null);
            nonce?: (Uint8Array|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = weave_crypto.Offer.$Properties;
    }

    interface IProof extends weave_crypto.Proof.$Properties {
    }

    class Proof {
        constructor(properties?: weave_crypto.Proof.$Properties);
        $unknowns?: Uint8Array[];
        publicKey: Uint8Array;
        signature: Uint8Array;
        payload: Uint8Array;
        static encode(message: weave_crypto.Proof.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): weave_crypto.Proof & weave_crypto.Proof.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Proof {
        interface $Properties {
            publicKey?: (Uint8Array|null);
            signature?: (Uint8Array|null);
            payload?: (Uint8Array|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = weave_crypto.Proof.$Properties;
    }

    interface IRefusal extends weave_crypto.Refusal.$Properties {
    }

    class Refusal {
        constructor(properties?: weave_crypto.Refusal.$Properties);
        $unknowns?: Uint8Array[];
        code: string;
        message: string;
        static encode(message: weave_crypto.Refusal.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): weave_crypto.Refusal & weave_crypto.Refusal.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Refusal {
        interface $Properties {
            code?: (string|null);
            message?: (string|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = weave_crypto.Refusal.$Properties;
    }
}
