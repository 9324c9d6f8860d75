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
        rangeAddress: number;
        rangePrefixLength: number;
        ipv6Prefix: Uint8Array;
        nonce: Uint8Array;
        members: ipam.Member.$Properties[];
        routed?: (ipam.RoutedRange.$Properties|null);
        static encode(message: ipam.Genesis.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): ipam.Genesis & ipam.Genesis.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Genesis {
        interface $Properties {
            rangeAddress?: (number|null);
            rangePrefixLength?: (number|null);
            ipv6Prefix?: (Uint8Array|null);
            nonce?: (Uint8Array|null);
            members?: (ipam.Member.$Properties[]|null);
            routed?: (ipam.RoutedRange.$Properties|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = ipam.Genesis.$Properties;
    }

    interface IRoutedRange extends ipam.RoutedRange.$Properties {
    }

    class RoutedRange {
        constructor(properties?: ipam.RoutedRange.$Properties);
        $unknowns?: Uint8Array[];
        address: number;
        prefixLength: number;
        static encode(message: ipam.RoutedRange.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): ipam.RoutedRange & ipam.RoutedRange.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace RoutedRange {
        interface $Properties {
            address?: (number|null);
            prefixLength?: (number|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = ipam.RoutedRange.$Properties;
    }

    interface IMember extends ipam.Member.$Properties {
    }

    class Member {
        constructor(properties?: ipam.Member.$Properties);
        $unknowns?: Uint8Array[];
        key: Uint8Array;
        name: string;
        static encode(message: ipam.Member.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): ipam.Member & ipam.Member.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Member {
        interface $Properties {
            key?: (Uint8Array|null);
            name?: (string|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = ipam.Member.$Properties;
    }

    interface IRecord extends ipam.Record.$Properties {
    }

    class Record {
        constructor(properties?: ipam.Record.$Properties);
        $unknowns?: Uint8Array[];
        token?: (ipam.Token.$Properties|null);
        usage?: (ipam.Usage.$Properties|null);
        seedClaim?: (ipam.SeedClaim.$Properties|null);
        decision?: (ipam.Decision.$Properties|null);
        gift?: (ipam.Token.$Properties|null);
        what?: ("token"|"usage"|"seedClaim"|"decision"|"gift");
        static encode(message: ipam.Record.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): ipam.Record & ipam.Record.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Record {
        interface $Properties {
            token?: (ipam.Token.$Properties|null);
            usage?: (ipam.Usage.$Properties|null);
            seedClaim?: (ipam.SeedClaim.$Properties|null);
            decision?: (ipam.Decision.$Properties|null);
            gift?: (ipam.Token.$Properties|null);
            what?: ("token"|"usage"|"seedClaim"|"decision"|"gift");
            $unknowns?: Uint8Array[];
        }
        type $Shape = {
          token?: ipam.Token.$Shape|null;
          usage?: ipam.Usage.$Shape|null;
          seedClaim?: ipam.SeedClaim.$Shape|null;
          decision?: ipam.Decision.$Shape|null;
          gift?: ipam.Token.$Shape|null;
          $unknowns?: Uint8Array[];
        } & (
          ({ what?: undefined; token?: null; usage?: null; seedClaim?: null; decision?: null; gift?: null }|{ what?: "token"; token: ipam.Token.$Shape; usage?: null; seedClaim?: null; decision?: null; gift?: null }|{ what?: "usage"; token?: null; usage: ipam.Usage.$Shape; seedClaim?: null; decision?: null; gift?: null }|{ what?: "seedClaim"; token?: null; usage?: null; seedClaim: ipam.SeedClaim.$Shape; decision?: null; gift?: null }|{ what?: "decision"; token?: null; usage?: null; seedClaim?: null; decision: ipam.Decision.$Shape; gift?: null }|{ what?: "gift"; token?: null; usage?: null; seedClaim?: null; decision?: null; gift: ipam.Token.$Shape })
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

    interface ISeedClaim extends ipam.SeedClaim.$Properties {
    }

    class SeedClaim {
        constructor(properties?: ipam.SeedClaim.$Properties);
        $unknowns?: Uint8Array[];
        name: string;
        static encode(message: ipam.SeedClaim.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): ipam.SeedClaim & ipam.SeedClaim.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace SeedClaim {
        interface $Properties {
            name?: (string|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = ipam.SeedClaim.$Properties;
    }

    interface IDecision extends ipam.Decision.$Properties {
    }

    class Decision {
        constructor(properties?: ipam.Decision.$Properties);
        $unknowns?: Uint8Array[];
        removed: Uint8Array;
        heir: Uint8Array;
        voters: Uint8Array[];
        owners: Uint8Array;
        forced: boolean;
        static encode(message: ipam.Decision.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): ipam.Decision & ipam.Decision.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Decision {
        interface $Properties {
            removed?: (Uint8Array|null);
            heir?: (Uint8Array|null);
            voters?: (Uint8Array[]|null);
            owners?: (Uint8Array|null);
            forced?: (boolean|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = ipam.Decision.$Properties;
    }

    interface IMessage extends ipam.Message.$Properties {
    }

    class Message {
        constructor(properties?: ipam.Message.$Properties);
        $unknowns?: Uint8Array[];
        meshId: Uint8Array;
        prepare?: (ipam.Prepare.$Properties|null);
        promise?: (ipam.Promise.$Properties|null);
        accept?: (ipam.Accept.$Properties|null);
        accepted?: (ipam.Accepted.$Properties|null);
        refused?: (ipam.Refused.$Properties|null);
        spaceRequest?: (ipam.SpaceRequest.$Properties|null);
        spaceAnswer?: (ipam.SpaceAnswer.$Properties|null);
        recordQuestion?: (ipam.RecordQuestion.$Properties|null);
        recordAnswer?: (ipam.RecordAnswer.$Properties|null);
        handOver?: (ipam.HandOver.$Properties|null);
        merged?: (ipam.Merged.$Properties|null);
        body?: ("prepare"|"promise"|"accept"|"accepted"|"refused"|"spaceRequest"|"spaceAnswer"|"recordQuestion"|"recordAnswer"|"handOver"|"merged");
        static encode(message: ipam.Message.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): ipam.Message & ipam.Message.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Message {
        interface $Properties {
            meshId?: (Uint8Array|null);
            prepare?: (ipam.Prepare.$Properties|null);
            promise?: (ipam.Promise.$Properties|null);
            accept?: (ipam.Accept.$Properties|null);
            accepted?: (ipam.Accepted.$Properties|null);
            refused?: (ipam.Refused.$Properties|null);
            spaceRequest?: (ipam.SpaceRequest.$Properties|null);
            spaceAnswer?: (ipam.SpaceAnswer.$Properties|null);
            recordQuestion?: (ipam.RecordQuestion.$Properties|null);
            recordAnswer?: (ipam.RecordAnswer.$Properties|null);
            handOver?: (ipam.HandOver.$Properties|null);
            merged?: (ipam.Merged.$Properties|null);
            body?: ("prepare"|"promise"|"accept"|"accepted"|"refused"|"spaceRequest"|"spaceAnswer"|"recordQuestion"|"recordAnswer"|"handOver"|"merged");
            $unknowns?: Uint8Array[];
        }
        type $Shape = {
          meshId?: Uint8Array|null;
          prepare?: ipam.Prepare.$Shape|null;
          promise?: ipam.Promise.$Shape|null;
          accept?: ipam.Accept.$Shape|null;
          accepted?: ipam.Accepted.$Shape|null;
          refused?: ipam.Refused.$Shape|null;
          spaceRequest?: ipam.SpaceRequest.$Shape|null;
          spaceAnswer?: ipam.SpaceAnswer.$Shape|null;
          recordQuestion?: ipam.RecordQuestion.$Shape|null;
          recordAnswer?: ipam.RecordAnswer.$Shape|null;
          handOver?: ipam.HandOver.$Shape|null;
          merged?: ipam.Merged.$Shape|null;
          $unknowns?: Uint8Array[];
        } & (
          ({ body?: undefined; prepare?: null; promise?: null; accept?: null; accepted?: null; refused?: null; spaceRequest?: null; spaceAnswer?: null; recordQuestion?: null; recordAnswer?: null; handOver?: null; merged?: null }|{ body?: "prepare"; prepare: ipam.Prepare.$Shape; promise?: null; accept?: null; accepted?: null; refused?: null; spaceRequest?: null; spaceAnswer?: null; recordQuestion?: null; recordAnswer?: null; handOver?: null; merged?: null }|{ body?: "promise"; prepare?: null; promise: ipam.Promise.$Shape; accept?: null; accepted?: null; refused?: null; spaceRequest?: null; spaceAnswer?: null; recordQuestion?: null; recordAnswer?: null; handOver?: null; merged?: null }|{ body?: "accept"; prepare?: null; promise?: null; accept: ipam.Accept.$Shape; accepted?: null; refused?: null; spaceRequest?: null; spaceAnswer?: null; recordQuestion?: null; recordAnswer?: null; handOver?: null; merged?: null }|{ body?: "accepted"; prepare?: null; promise?: null; accept?: null; accepted: ipam.Accepted.$Shape; refused?: null; spaceRequest?: null; spaceAnswer?: null; recordQuestion?: null; recordAnswer?: null; handOver?: null; merged?: null }|{ body?: "refused"; prepare?: null; promise?: null; accept?: null; accepted?: null; refused: ipam.Refused.$Shape; spaceRequest?: null; spaceAnswer?: null; recordQuestion?: null; recordAnswer?: null; handOver?: null; merged?: null }|{ body?: "spaceRequest"; prepare?: null; promise?: null; accept?: null; accepted?: null; refused?: null; spaceRequest: ipam.SpaceRequest.$Shape; spaceAnswer?: null; recordQuestion?: null; recordAnswer?: null; handOver?: null; merged?: null }|{ body?: "spaceAnswer"; prepare?: null; promise?: null; accept?: null; accepted?: null; refused?: null; spaceRequest?: null; spaceAnswer: ipam.SpaceAnswer.$Shape; recordQuestion?: null; recordAnswer?: null; handOver?: null; merged?: null }|{ body?: "recordQuestion"; prepare?: null; promise?: null; accept?: null; accepted?: null; refused?: null; spaceRequest?: null; spaceAnswer?: null; recordQuestion: ipam.RecordQuestion.$Shape; recordAnswer?: null; handOver?: null; merged?: null }|{ body?: "recordAnswer"; prepare?: null; promise?: null; accept?: null; accepted?: null; refused?: null; spaceRequest?: null; spaceAnswer?: null; recordQuestion?: null; recordAnswer: ipam.RecordAnswer.$Shape; handOver?: null; merged?: null }|{ body?: "handOver"; prepare?: null; promise?: null; accept?: null; accepted?: null; refused?: null; spaceRequest?: null; spaceAnswer?: null; recordQuestion?: null; recordAnswer?: null; handOver: ipam.HandOver.$Shape; merged?: null }|{ body?: "merged"; prepare?: null; promise?: null; accept?: null; accepted?: null; refused?: null; spaceRequest?: null; spaceAnswer?: null; recordQuestion?: null; recordAnswer?: null; handOver?: null; merged: ipam.Merged.$Shape })
        );
    }

    interface IBallot extends ipam.Ballot.$Properties {
    }

    class Ballot {
        constructor(properties?: ipam.Ballot.$Properties);
        $unknowns?: Uint8Array[];
        round: number;
        proposer: Uint8Array;
        static encode(message: ipam.Ballot.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): ipam.Ballot & ipam.Ballot.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Ballot {
        interface $Properties {
            round?: (number|null);
            proposer?: (Uint8Array|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = ipam.Ballot.$Properties;
    }

    interface IPrepare extends ipam.Prepare.$Properties {
    }

    class Prepare {
        constructor(properties?: ipam.Prepare.$Properties);
        $unknowns?: Uint8Array[];
        instance: number;
        ballot?: (ipam.Ballot.$Properties|null);
        removes: Uint8Array;
        static encode(message: ipam.Prepare.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): ipam.Prepare & ipam.Prepare.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Prepare {
        interface $Properties {
            instance?: (number|null);
            ballot?: (ipam.Ballot.$Properties|null);
            removes?: (Uint8Array|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = ipam.Prepare.$Properties;
    }

    interface IPromise extends ipam.Promise.$Properties {
    }

    class Promise {
        constructor(properties?: ipam.Promise.$Properties);
        $unknowns?: Uint8Array[];
        instance: number;
        ballot?: (ipam.Ballot.$Properties|null);
        acceptedBallot?: (ipam.Ballot.$Properties|null);
        acceptedValue: Uint8Array;
        expected: number;
        rangeAddress: number;
        rangePrefixLength: number;
        static encode(message: ipam.Promise.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): ipam.Promise & ipam.Promise.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Promise {
        interface $Properties {
            instance?: (number|null);
            ballot?: (ipam.Ballot.$Properties|null);
            acceptedBallot?: (ipam.Ballot.$Properties|null);
            acceptedValue?: (Uint8Array|null);
            expected?: (number|null);
            rangeAddress?: (number|null);
            rangePrefixLength?: (number|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = ipam.Promise.$Properties;
    }

    interface IAccept extends ipam.Accept.$Properties {
    }

    class Accept {
        constructor(properties?: ipam.Accept.$Properties);
        $unknowns?: Uint8Array[];
        instance: number;
        ballot?: (ipam.Ballot.$Properties|null);
        value: Uint8Array;
        static encode(message: ipam.Accept.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): ipam.Accept & ipam.Accept.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Accept {
        interface $Properties {
            instance?: (number|null);
            ballot?: (ipam.Ballot.$Properties|null);
            value?: (Uint8Array|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = ipam.Accept.$Properties;
    }

    interface IAccepted extends ipam.Accepted.$Properties {
    }

    class Accepted {
        constructor(properties?: ipam.Accepted.$Properties);
        $unknowns?: Uint8Array[];
        instance: number;
        ballot?: (ipam.Ballot.$Properties|null);
        static encode(message: ipam.Accepted.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): ipam.Accepted & ipam.Accepted.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Accepted {
        interface $Properties {
            instance?: (number|null);
            ballot?: (ipam.Ballot.$Properties|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = ipam.Accepted.$Properties;
    }

    interface IRefused extends ipam.Refused.$Properties {
    }

    class Refused {
        constructor(properties?: ipam.Refused.$Properties);
        $unknowns?: Uint8Array[];
        instance: number;
        ballot?: (ipam.Ballot.$Properties|null);
        promised?: (ipam.Ballot.$Properties|null);
        reason: string;
        static encode(message: ipam.Refused.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): ipam.Refused & ipam.Refused.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Refused {
        interface $Properties {
            instance?: (number|null);
            ballot?: (ipam.Ballot.$Properties|null);
            promised?: (ipam.Ballot.$Properties|null);
            reason?: (string|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = ipam.Refused.$Properties;
    }

    interface ISpaceRequest extends ipam.SpaceRequest.$Properties {
    }

    class SpaceRequest {
        constructor(properties?: ipam.SpaceRequest.$Properties);
        $unknowns?: Uint8Array[];
        number: number;
        address: number;
        prefixLength: number;
        static encode(message: ipam.SpaceRequest.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): ipam.SpaceRequest & ipam.SpaceRequest.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace SpaceRequest {
        interface $Properties {
            number?: (number|null);
            address?: (number|null);
            prefixLength?: (number|null);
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

    interface IRecordQuestion extends ipam.RecordQuestion.$Properties {
    }

    class RecordQuestion {
        constructor(properties?: ipam.RecordQuestion.$Properties);
        $unknowns?: Uint8Array[];
        number: number;
        digest: Uint8Array;
        static encode(message: ipam.RecordQuestion.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): ipam.RecordQuestion & ipam.RecordQuestion.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace RecordQuestion {
        interface $Properties {
            number?: (number|null);
            digest?: (Uint8Array|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = ipam.RecordQuestion.$Properties;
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

    interface IAcceptorState extends ipam.AcceptorState.$Properties {
    }

    class AcceptorState {
        constructor(properties?: ipam.AcceptorState.$Properties);
        $unknowns?: Uint8Array[];
        promised?: (ipam.Ballot.$Properties|null);
        acceptedBallot?: (ipam.Ballot.$Properties|null);
        acceptedValue: Uint8Array;
        static encode(message: ipam.AcceptorState.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): ipam.AcceptorState & ipam.AcceptorState.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace AcceptorState {
        interface $Properties {
            promised?: (ipam.Ballot.$Properties|null);
            acceptedBallot?: (ipam.Ballot.$Properties|null);
            acceptedValue?: (Uint8Array|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = ipam.AcceptorState.$Properties;
    }
}
