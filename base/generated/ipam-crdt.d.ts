// Generated from ipam-crdt/wire.proto by base/generate-wire.sh. Do not edit.
import * as $protobuf from "protobufjs";
import Long = require("long");

export namespace ipam {

    interface IRingDelta extends ipam.RingDelta.$Properties {
    }

    class RingDelta {
        constructor(properties?: ipam.RingDelta.$Properties);
        $unknowns?: Uint8Array[];
        meshId: Uint8Array;
        genesis: Uint8Array;
        records: Uint8Array;
        static encode(message: ipam.RingDelta.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): ipam.RingDelta & ipam.RingDelta.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace RingDelta {
        interface $Properties {
            meshId?: (Uint8Array|null);
            genesis?: (Uint8Array|null);
            records?: (Uint8Array|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = ipam.RingDelta.$Properties;
    }

    interface IGenesis extends ipam.Genesis.$Properties {
    }

    class Genesis {
        constructor(properties?: ipam.Genesis.$Properties);
        $unknowns?: Uint8Array[];
        address: number;
        prefixLength: number;
        founder: Uint8Array;
        routed: boolean;
        static encode(message: ipam.Genesis.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): ipam.Genesis & ipam.Genesis.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Genesis {
        interface $Properties {
            address?: (number|null);
            prefixLength?: (number|null);
            founder?: (Uint8Array|null);
            routed?: (boolean|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = ipam.Genesis.$Properties;
    }

    interface IRecord extends ipam.Record.$Properties {
    }

    class Record {
        constructor(properties?: ipam.Record.$Properties);
        $unknowns?: Uint8Array[];
        token?: (ipam.Token.$Properties|null);
        usage?: (ipam.Usage.$Properties|null);
        decision?: (ipam.Decision.$Properties|null);
        transfer?: (ipam.Token.$Properties|null);
        seal?: (ipam.Seal.$Properties|null);
        what?: ("token"|"usage"|"decision"|"transfer"|"seal");
        static encode(message: ipam.Record.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): ipam.Record & ipam.Record.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Record {
        interface $Properties {
            token?: (ipam.Token.$Properties|null);
            usage?: (ipam.Usage.$Properties|null);
            decision?: (ipam.Decision.$Properties|null);
            transfer?: (ipam.Token.$Properties|null);
            seal?: (ipam.Seal.$Properties|null);
            what?: ("token"|"usage"|"decision"|"transfer"|"seal");
            $unknowns?: Uint8Array[];
        }
        type $Shape = {
          token?: ipam.Token.$Shape|null;
          usage?: ipam.Usage.$Shape|null;
          decision?: ipam.Decision.$Shape|null;
          transfer?: ipam.Token.$Shape|null;
          seal?: ipam.Seal.$Shape|null;
          $unknowns?: Uint8Array[];
        } & (
          ({ what?: undefined; token?: null; usage?: null; decision?: null; transfer?: null; seal?: null }|{ what?: "token"; token: ipam.Token.$Shape; usage?: null; decision?: null; transfer?: null; seal?: null }|{ what?: "usage"; token?: null; usage: ipam.Usage.$Shape; decision?: null; transfer?: null; seal?: null }|{ what?: "decision"; token?: null; usage?: null; decision: ipam.Decision.$Shape; transfer?: null; seal?: null }|{ what?: "transfer"; token?: null; usage?: null; decision?: null; transfer: ipam.Token.$Shape; seal?: null }|{ what?: "seal"; token?: null; usage?: null; decision?: null; transfer?: null; seal: ipam.Seal.$Shape })
        );
    }

    interface IToken extends ipam.Token.$Properties {
    }

    class Token {
        constructor(properties?: ipam.Token.$Properties);
        $unknowns?: Uint8Array[];
        address: number;
        prefixLength: number;
        owner: Uint8Array;
        static encode(message: ipam.Token.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): ipam.Token & ipam.Token.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Token {
        interface $Properties {
            address?: (number|null);
            prefixLength?: (number|null);
            owner?: (Uint8Array|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = ipam.Token.$Properties;
    }

    interface IUsage extends ipam.Usage.$Properties {
    }

    class Usage {
        constructor(properties?: ipam.Usage.$Properties);
        $unknowns?: Uint8Array[];
        blocks: ipam.Block.$Properties[];
        floating: number[];
        borrowed: number[];
        static encode(message: ipam.Usage.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): ipam.Usage & ipam.Usage.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Usage {
        interface $Properties {
            blocks?: (ipam.Block.$Properties[]|null);
            floating?: (number[]|null);
            borrowed?: (number[]|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = ipam.Usage.$Properties;
    }

    interface IBlock extends ipam.Block.$Properties {
    }

    class Block {
        constructor(properties?: ipam.Block.$Properties);
        $unknowns?: Uint8Array[];
        start: number;
        usedLow: number;
        usedHigh: number;
        static encode(message: ipam.Block.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): ipam.Block & ipam.Block.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Block {
        interface $Properties {
            start?: (number|null);
            usedLow?: (number|null);
            usedHigh?: (number|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = ipam.Block.$Properties;
    }

    interface IDecision extends ipam.Decision.$Properties {
    }

    class Decision {
        constructor(properties?: ipam.Decision.$Properties);
        $unknowns?: Uint8Array[];
        owners: Uint8Array;
        static encode(message: ipam.Decision.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): ipam.Decision & ipam.Decision.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Decision {
        interface $Properties {
            owners?: (Uint8Array|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = ipam.Decision.$Properties;
    }

    interface ISeal extends ipam.Seal.$Properties {
    }

    class Seal {
        constructor(properties?: ipam.Seal.$Properties);
        $unknowns?: Uint8Array[];
        ids: Uint8Array;
        static encode(message: ipam.Seal.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): ipam.Seal & ipam.Seal.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Seal {
        interface $Properties {
            ids?: (Uint8Array|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = ipam.Seal.$Properties;
    }

    interface IMessage extends ipam.Message.$Properties {
    }

    class Message {
        constructor(properties?: ipam.Message.$Properties);
        $unknowns?: Uint8Array[];
        meshId: Uint8Array;
        spaceRequest?: (ipam.SpaceRequest.$Properties|null);
        spaceAnswer?: (ipam.SpaceAnswer.$Properties|null);
        recordQuery?: (ipam.RecordQuery.$Properties|null);
        recordAnswer?: (ipam.RecordAnswer.$Properties|null);
        handOver?: (ipam.HandOver.$Properties|null);
        merged?: (ipam.Merged.$Properties|null);
        body?: ("spaceRequest"|"spaceAnswer"|"recordQuery"|"recordAnswer"|"handOver"|"merged");
        static encode(message: ipam.Message.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): ipam.Message & ipam.Message.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Message {
        interface $Properties {
            meshId?: (Uint8Array|null);
            spaceRequest?: (ipam.SpaceRequest.$Properties|null);
            spaceAnswer?: (ipam.SpaceAnswer.$Properties|null);
            recordQuery?: (ipam.RecordQuery.$Properties|null);
            recordAnswer?: (ipam.RecordAnswer.$Properties|null);
            handOver?: (ipam.HandOver.$Properties|null);
            merged?: (ipam.Merged.$Properties|null);
            body?: ("spaceRequest"|"spaceAnswer"|"recordQuery"|"recordAnswer"|"handOver"|"merged");
            $unknowns?: Uint8Array[];
        }
        type $Shape = {
          meshId?: Uint8Array|null;
          spaceRequest?: ipam.SpaceRequest.$Shape|null;
          spaceAnswer?: ipam.SpaceAnswer.$Shape|null;
          recordQuery?: ipam.RecordQuery.$Shape|null;
          recordAnswer?: ipam.RecordAnswer.$Shape|null;
          handOver?: ipam.HandOver.$Shape|null;
          merged?: ipam.Merged.$Shape|null;
          $unknowns?: Uint8Array[];
        } & (
          ({ body?: undefined; spaceRequest?: null; spaceAnswer?: null; recordQuery?: null; recordAnswer?: null; handOver?: null; merged?: null }|{ body?: "spaceRequest"; spaceRequest: ipam.SpaceRequest.$Shape; spaceAnswer?: null; recordQuery?: null; recordAnswer?: null; handOver?: null; merged?: null }|{ body?: "spaceAnswer"; spaceRequest?: null; spaceAnswer: ipam.SpaceAnswer.$Shape; recordQuery?: null; recordAnswer?: null; handOver?: null; merged?: null }|{ body?: "recordQuery"; spaceRequest?: null; spaceAnswer?: null; recordQuery: ipam.RecordQuery.$Shape; recordAnswer?: null; handOver?: null; merged?: null }|{ body?: "recordAnswer"; spaceRequest?: null; spaceAnswer?: null; recordQuery?: null; recordAnswer: ipam.RecordAnswer.$Shape; handOver?: null; merged?: null }|{ body?: "handOver"; spaceRequest?: null; spaceAnswer?: null; recordQuery?: null; recordAnswer?: null; handOver: ipam.HandOver.$Shape; merged?: null }|{ body?: "merged"; spaceRequest?: null; spaceAnswer?: null; recordQuery?: null; recordAnswer?: null; handOver?: null; merged: ipam.Merged.$Shape })
        );
    }

    interface ISpaceRequest extends ipam.SpaceRequest.$Properties {
    }

    class SpaceRequest {
        constructor(properties?: ipam.SpaceRequest.$Properties);
        $unknowns?: Uint8Array[];
        number: number;
        address: number;
        prefixLength: number;
        sparesLeases: boolean;
        static encode(message: ipam.SpaceRequest.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): ipam.SpaceRequest & ipam.SpaceRequest.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace SpaceRequest {
        interface $Properties {
            number?: (number|null);
            address?: (number|null);
            prefixLength?: (number|null);
            sparesLeases?: (boolean|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = ipam.SpaceRequest.$Properties;
    }

    interface ISpaceAnswer extends ipam.SpaceAnswer.$Properties {
    }

    class SpaceAnswer {
        constructor(properties?: ipam.SpaceAnswer.$Properties);
        $unknowns?: Uint8Array[];
        number: number;
        records: Uint8Array;
        inUse: boolean;
        busy: boolean;
        holder: string;
        static encode(message: ipam.SpaceAnswer.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): ipam.SpaceAnswer & ipam.SpaceAnswer.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace SpaceAnswer {
        interface $Properties {
            number?: (number|null);
            records?: (Uint8Array|null);
            inUse?: (boolean|null);
            busy?: (boolean|null);
            holder?: (string|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = ipam.SpaceAnswer.$Properties;
    }

    interface IRecordQuery extends ipam.RecordQuery.$Properties {
    }

    class RecordQuery {
        constructor(properties?: ipam.RecordQuery.$Properties);
        $unknowns?: Uint8Array[];
        number: number;
        digest: Uint8Array;
        static encode(message: ipam.RecordQuery.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): ipam.RecordQuery & ipam.RecordQuery.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace RecordQuery {
        interface $Properties {
            number?: (number|null);
            digest?: (Uint8Array|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = ipam.RecordQuery.$Properties;
    }

    interface IRecordAnswer extends ipam.RecordAnswer.$Properties {
    }

    class RecordAnswer {
        constructor(properties?: ipam.RecordAnswer.$Properties);
        $unknowns?: Uint8Array[];
        number: number;
        records: Uint8Array;
        genesis: Uint8Array;
        more: boolean;
        part: number;
        digest: Uint8Array;
        static encode(message: ipam.RecordAnswer.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): ipam.RecordAnswer & ipam.RecordAnswer.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace RecordAnswer {
        interface $Properties {
            number?: (number|null);
            records?: (Uint8Array|null);
            genesis?: (Uint8Array|null);
            more?: (boolean|null);
            part?: (number|null);
            digest?: (Uint8Array|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = ipam.RecordAnswer.$Properties;
    }

    interface IHandOver extends ipam.HandOver.$Properties {
    }

    class HandOver {
        constructor(properties?: ipam.HandOver.$Properties);
        $unknowns?: Uint8Array[];
        number: number;
        records: Uint8Array;
        static encode(message: ipam.HandOver.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): ipam.HandOver & ipam.HandOver.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace HandOver {
        interface $Properties {
            number?: (number|null);
            records?: (Uint8Array|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = ipam.HandOver.$Properties;
    }

    interface IMerged extends ipam.Merged.$Properties {
    }

    class Merged {
        constructor(properties?: ipam.Merged.$Properties);
        $unknowns?: Uint8Array[];
        number: number;
        leaves: boolean;
        static encode(message: ipam.Merged.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): ipam.Merged & ipam.Merged.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Merged {
        interface $Properties {
            number?: (number|null);
            leaves?: (boolean|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = ipam.Merged.$Properties;
    }

    interface IAllocation extends ipam.Allocation.$Properties {
    }

    class Allocation {
        constructor(properties?: ipam.Allocation.$Properties);
        $unknowns?: Uint8Array[];
        container: string;
        interface: string;
        prefixLength: number;
        withheld: boolean;
        static encode(message: ipam.Allocation.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): ipam.Allocation & ipam.Allocation.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Allocation {
        interface $Properties {
            container?: (string|null);
            "interface"?: (string|null);
            prefixLength?: (number|null);
            withheld?: (boolean|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = ipam.Allocation.$Properties;
    }
}
