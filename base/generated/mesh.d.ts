// Generated from mesh/wire.proto by base/generate-wire.sh. Do not edit.
import * as $protobuf from "protobufjs";
import Long = require("long");

export namespace mesh {

    interface IProof extends mesh.Proof.$Properties {
    }

    class Proof {
        constructor(properties?: mesh.Proof.$Properties);
        $unknowns?: Uint8Array[];
        versionMin: number;
        versionMax: number;
        secrets: Uint8Array[];
        helloFollows: boolean;
        static encode(message: mesh.Proof.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): mesh.Proof & mesh.Proof.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Proof {
        interface $Properties {
            versionMin?: (number|null);
            versionMax?: (number|null);
            secrets?: (Uint8Array[]|null);
            helloFollows?: (boolean|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = mesh.Proof.$Properties;
    }

    interface IHello extends mesh.Hello.$Properties {
    }

    class Hello {
        constructor(properties?: mesh.Hello.$Properties);
        $unknowns?: Uint8Array[];
        name: string;
        bootNonce: Uint8Array;
        port: number;
        connectionNonce: Uint8Array;
        range: string;
        rangeExplicit: boolean;
        meshId: Uint8Array;
        mode: string;
        credentials: Uint8Array;
        tunnelled: boolean;
        address: string;
        static encode(message: mesh.Hello.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): mesh.Hello & mesh.Hello.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Hello {
        interface $Properties {
            name?: (string|null);
            bootNonce?: (Uint8Array|null);
            port?: (number|null);
            connectionNonce?: (Uint8Array|null);
            range?: (string|null);
            rangeExplicit?: (boolean|null);
            meshId?: (Uint8Array|null);
            mode?: (string|null);
            credentials?: (Uint8Array|null);
            tunnelled?: (boolean|null);
            address?: (string|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = mesh.Hello.$Properties;
    }

    interface IControl extends mesh.Control.$Properties {
    }

    class Control {
        constructor(properties?: mesh.Control.$Properties);
        $unknowns?: Uint8Array[];
        gossip?: (Uint8Array|null);
        ping?: (mesh.Heartbeat.$Properties|null);
        pong?: (mesh.Heartbeat.$Properties|null);
        close?: (mesh.Close.$Properties|null);
        accept?: (mesh.Accept.$Properties|null);
        fence?: (mesh.Fence.$Properties|null);
        need?: (mesh.Need.$Properties|null);
        datagrams?: (mesh.Datagrams.$Properties|null);
        addresses?: (mesh.Addresses.$Properties|null);
        proof?: (mesh.Proof.$Properties|null);
        hello?: (mesh.Hello.$Properties|null);
        receipt?: (mesh.Receipt.$Properties|null);
        body?: ("gossip"|"ping"|"pong"|"close"|"accept"|"fence"|"need"|"datagrams"|"addresses"|"proof"|"hello"|"receipt");
        static encode(message: mesh.Control.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): mesh.Control & mesh.Control.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Control {
        interface $Properties {
            gossip?: (Uint8Array|null);
            ping?: (mesh.Heartbeat.$Properties|null);
            pong?: (mesh.Heartbeat.$Properties|null);
            close?: (mesh.Close.$Properties|null);
            accept?: (mesh.Accept.$Properties|null);
            fence?: (mesh.Fence.$Properties|null);
            need?: (mesh.Need.$Properties|null);
            datagrams?: (mesh.Datagrams.$Properties|null);
            addresses?: (mesh.Addresses.$Properties|null);
            proof?: (mesh.Proof.$Properties|null);
            hello?: (mesh.Hello.$Properties|null);
            receipt?: (mesh.Receipt.$Properties|null);
            body?: ("gossip"|"ping"|"pong"|"close"|"accept"|"fence"|"need"|"datagrams"|"addresses"|"proof"|"hello"|"receipt");
            $unknowns?: Uint8Array[];
        }
        type $Shape = {
          gossip?: Uint8Array|null;
          ping?: mesh.Heartbeat.$Shape|null;
          pong?: mesh.Heartbeat.$Shape|null;
          close?: mesh.Close.$Shape|null;
          accept?: mesh.Accept.$Shape|null;
          fence?: mesh.Fence.$Shape|null;
          need?: mesh.Need.$Shape|null;
          datagrams?: mesh.Datagrams.$Shape|null;
          addresses?: mesh.Addresses.$Shape|null;
          proof?: mesh.Proof.$Shape|null;
          hello?: mesh.Hello.$Shape|null;
          receipt?: mesh.Receipt.$Shape|null;
          $unknowns?: Uint8Array[];
        } & (
          ({ body?: undefined; gossip?: null; ping?: null; pong?: null; close?: null; accept?: null; fence?: null; need?: null; datagrams?: null; addresses?: null; proof?: null; hello?: null; receipt?: null }|{ body?: "gossip"; gossip: Uint8Array; ping?: null; pong?: null; close?: null; accept?: null; fence?: null; need?: null; datagrams?: null; addresses?: null; proof?: null; hello?: null; receipt?: null }|{ body?: "ping"; gossip?: null; ping: mesh.Heartbeat.$Shape; pong?: null; close?: null; accept?: null; fence?: null; need?: null; datagrams?: null; addresses?: null; proof?: null; hello?: null; receipt?: null }|{ body?: "pong"; gossip?: null; ping?: null; pong: mesh.Heartbeat.$Shape; close?: null; accept?: null; fence?: null; need?: null; datagrams?: null; addresses?: null; proof?: null; hello?: null; receipt?: null }|{ body?: "close"; gossip?: null; ping?: null; pong?: null; close: mesh.Close.$Shape; accept?: null; fence?: null; need?: null; datagrams?: null; addresses?: null; proof?: null; hello?: null; receipt?: null }|{ body?: "accept"; gossip?: null; ping?: null; pong?: null; close?: null; accept: mesh.Accept.$Shape; fence?: null; need?: null; datagrams?: null; addresses?: null; proof?: null; hello?: null; receipt?: null }|{ body?: "fence"; gossip?: null; ping?: null; pong?: null; close?: null; accept?: null; fence: mesh.Fence.$Shape; need?: null; datagrams?: null; addresses?: null; proof?: null; hello?: null; receipt?: null }|{ body?: "need"; gossip?: null; ping?: null; pong?: null; close?: null; accept?: null; fence?: null; need: mesh.Need.$Shape; datagrams?: null; addresses?: null; proof?: null; hello?: null; receipt?: null }|{ body?: "datagrams"; gossip?: null; ping?: null; pong?: null; close?: null; accept?: null; fence?: null; need?: null; datagrams: mesh.Datagrams.$Shape; addresses?: null; proof?: null; hello?: null; receipt?: null }|{ body?: "addresses"; gossip?: null; ping?: null; pong?: null; close?: null; accept?: null; fence?: null; need?: null; datagrams?: null; addresses: mesh.Addresses.$Shape; proof?: null; hello?: null; receipt?: null }|{ body?: "proof"; gossip?: null; ping?: null; pong?: null; close?: null; accept?: null; fence?: null; need?: null; datagrams?: null; addresses?: null; proof: mesh.Proof.$Shape; hello?: null; receipt?: null }|{ body?: "hello"; gossip?: null; ping?: null; pong?: null; close?: null; accept?: null; fence?: null; need?: null; datagrams?: null; addresses?: null; proof?: null; hello: mesh.Hello.$Shape; receipt?: null }|{ body?: "receipt"; gossip?: null; ping?: null; pong?: null; close?: null; accept?: null; fence?: null; need?: null; datagrams?: null; addresses?: null; proof?: null; hello?: null; receipt: mesh.Receipt.$Shape })
        );
    }

    interface IHeartbeat extends mesh.Heartbeat.$Properties {
    }

    class Heartbeat {
        constructor(properties?: mesh.Heartbeat.$Properties);
        $unknowns?: Uint8Array[];
        number: number;
        cannotDial: boolean;
        unixTime: number;
        rollCallHops: number;
        slowestMs: number;
        wantsLaunch: boolean;
        launch?: (mesh.LaunchProof.$Properties|null);
        static encode(message: mesh.Heartbeat.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): mesh.Heartbeat & mesh.Heartbeat.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Heartbeat {
        interface $Properties {
            number?: (number|null);
            cannotDial?: (boolean|null);
            unixTime?: (number|null);
            rollCallHops?: (number|null);
            slowestMs?: (number|null);
            wantsLaunch?: (boolean|null);
            launch?: (mesh.LaunchProof.$Properties|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = mesh.Heartbeat.$Properties;
    }

    interface IDatagrams extends mesh.Datagrams.$Properties {
    }

    class Datagrams {
        constructor(properties?: mesh.Datagrams.$Properties);
        $unknowns?: Uint8Array[];
        length: number;
        wantsReceipt: boolean;
        static encode(message: mesh.Datagrams.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): mesh.Datagrams & mesh.Datagrams.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Datagrams {
        interface $Properties {
            length?: (number|null);
            wantsReceipt?: (boolean|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = mesh.Datagrams.$Properties;
    }

    interface IReceipt extends mesh.Receipt.$Properties {
    }

    class Receipt {
        constructor(properties?: mesh.Receipt.$Properties);
        $unknowns?: Uint8Array[];
        clock: number;
        static encode(message: mesh.Receipt.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): mesh.Receipt & mesh.Receipt.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Receipt {
        interface $Properties {
            clock?: (number|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = mesh.Receipt.$Properties;
    }

    interface IClose extends mesh.Close.$Properties {
    }

    class Close {
        constructor(properties?: mesh.Close.$Properties);
        $unknowns?: Uint8Array[];
        code: string;
        message: string;
        record: Uint8Array;
        alternatives: string[];
        static encode(message: mesh.Close.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): mesh.Close & mesh.Close.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Close {
        interface $Properties {
            code?: (string|null);
            message?: (string|null);
            record?: (Uint8Array|null);
            alternatives?: (string[]|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = mesh.Close.$Properties;
    }

    interface IAccept extends mesh.Accept.$Properties {
    }

    class Accept {
        constructor(properties?: mesh.Accept.$Properties);
        $unknowns?: Uint8Array[];
        static encode(message: mesh.Accept.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): mesh.Accept & mesh.Accept.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Accept {
        interface $Properties {
            $unknowns?: Uint8Array[];
        }
        type $Shape = mesh.Accept.$Properties;
    }

    interface INeed extends mesh.Need.$Properties {
    }

    class Need {
        constructor(properties?: mesh.Need.$Properties);
        $unknowns?: Uint8Array[];
        level: number;
        static encode(message: mesh.Need.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): mesh.Need & mesh.Need.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Need {
        interface $Properties {
            level?: (number|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = mesh.Need.$Properties;
    }

    interface IAddresses extends mesh.Addresses.$Properties {
    }

    class Addresses {
        constructor(properties?: mesh.Addresses.$Properties);
        $unknowns?: Uint8Array[];
        addresses: string[];
        static encode(message: mesh.Addresses.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): mesh.Addresses & mesh.Addresses.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Addresses {
        interface $Properties {
            addresses?: (string[]|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = mesh.Addresses.$Properties;
    }

    interface IFence extends mesh.Fence.$Properties {
    }

    class Fence {
        constructor(properties?: mesh.Fence.$Properties);
        $unknowns?: Uint8Array[];
        firstAddress: string;
        secondAddress: string;
        twin?: (mesh.LaunchProof.$Properties|null);
        static encode(message: mesh.Fence.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): mesh.Fence & mesh.Fence.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Fence {
        interface $Properties {
            firstAddress?: (string|null);
            secondAddress?: (string|null);
            twin?: (mesh.LaunchProof.$Properties|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = mesh.Fence.$Properties;
    }

    interface ILaunchProof extends mesh.LaunchProof.$Properties {
    }

    class LaunchProof {
        constructor(properties?: mesh.LaunchProof.$Properties);
        $unknowns?: Uint8Array[];
        incarnation: number;
        bootNonce: Uint8Array;
        signature: Uint8Array;
        static encode(message: mesh.LaunchProof.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): mesh.LaunchProof & mesh.LaunchProof.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace LaunchProof {
        interface $Properties {
            incarnation?: (number|null);
            bootNonce?: (Uint8Array|null);
            signature?: (Uint8Array|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = mesh.LaunchProof.$Properties;
    }

    interface IPeerRecord extends mesh.PeerRecord.$Properties {
    }

    class PeerRecord {
        constructor(properties?: mesh.PeerRecord.$Properties);
        $unknowns?: Uint8Array[];
        port: number;
        links: Uint8Array;
        withdrawn: boolean;
        isStub: boolean;
        connectionLimit: number;
        static encode(message: mesh.PeerRecord.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): mesh.PeerRecord & mesh.PeerRecord.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace PeerRecord {
        interface $Properties {
            port?: (number|null);
            links?: (Uint8Array|null);
            withdrawn?: (boolean|null);
            isStub?: (boolean|null);
            connectionLimit?: (number|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = mesh.PeerRecord.$Properties;
    }

    interface ITopologyDelta extends mesh.TopologyDelta.$Properties {
    }

    class TopologyDelta {
        constructor(properties?: mesh.TopologyDelta.$Properties);
        $unknowns?: Uint8Array[];
        records: Uint8Array[];
        patches: Uint8Array[];
        static encode(message: mesh.TopologyDelta.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): mesh.TopologyDelta & mesh.TopologyDelta.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace TopologyDelta {
        interface $Properties {
            records?: (Uint8Array[]|null);
            patches?: (Uint8Array[]|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = mesh.TopologyDelta.$Properties;
    }

    interface IRecordPatch extends mesh.RecordPatch.$Properties {
    }

    class RecordPatch {
        constructor(properties?: mesh.RecordPatch.$Properties);
        $unknowns?: Uint8Array[];
        peer: Uint8Array;
        incarnation: number;
        base: number;
        version: number;
        changed: Uint8Array;
        gone: Uint8Array;
        signature: Uint8Array;
        static encode(message: mesh.RecordPatch.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): mesh.RecordPatch & mesh.RecordPatch.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace RecordPatch {
        interface $Properties {
            peer?: (Uint8Array|null);
            incarnation?: (number|null);
            base?: (number|null);
            version?: (number|null);
            changed?: (Uint8Array|null);
            gone?: (Uint8Array|null);
            signature?: (Uint8Array|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = mesh.RecordPatch.$Properties;
    }

    interface IOwnRecord extends mesh.OwnRecord.$Properties {
    }

    class OwnRecord {
        constructor(properties?: mesh.OwnRecord.$Properties);
        $unknowns?: Uint8Array[];
        record: Uint8Array;
        linked: Uint8Array[];
        static encode(message: mesh.OwnRecord.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): mesh.OwnRecord & mesh.OwnRecord.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace OwnRecord {
        interface $Properties {
            record?: (Uint8Array|null);
            linked?: (Uint8Array[]|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = mesh.OwnRecord.$Properties;
    }

    interface ITargetList extends mesh.TargetList.$Properties {
    }

    class TargetList {
        constructor(properties?: mesh.TargetList.$Properties);
        $unknowns?: Uint8Array[];
        targets: string[];
        static encode(message: mesh.TargetList.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): mesh.TargetList & mesh.TargetList.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace TargetList {
        interface $Properties {
            targets?: (string[]|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = mesh.TargetList.$Properties;
    }
}
