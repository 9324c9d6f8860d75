// Generated from mesh/members/wire.proto by base/generate-wire.sh. Do not edit.
import * as $protobuf from "protobufjs";
import Long = require("long");

export namespace members {

    interface IStatement extends members.Statement.$Properties {
    }

    class Statement {
        constructor(properties?: members.Statement.$Properties);
        $unknowns?: Uint8Array[];
        admin?: (members.Admin.$Properties|null);
        host?: (members.Host.$Properties|null);
        invitations?: (members.Invitations.$Properties|null);
        floor?: (members.Floor.$Properties|null);
        what?: ("admin"|"host"|"invitations"|"floor");
        static encode(message: members.Statement.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): members.Statement & members.Statement.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Statement {
        interface $Properties {
            admin?: (members.Admin.$Properties|null);
            host?: (members.Host.$Properties|null);
            invitations?: (members.Invitations.$Properties|null);
            floor?: (members.Floor.$Properties|null);
            what?: ("admin"|"host"|"invitations"|"floor");
            $unknowns?: Uint8Array[];
        }
        type $Shape = {
          admin?: members.Admin.$Shape|null;
          host?: members.Host.$Shape|null;
          invitations?: members.Invitations.$Shape|null;
          floor?: members.Floor.$Shape|null;
          $unknowns?: Uint8Array[];
        } & (
          ({ what?: undefined; admin?: null; host?: null; invitations?: null; floor?: null }|{ what?: "admin"; admin: members.Admin.$Shape; host?: null; invitations?: null; floor?: null }|{ what?: "host"; admin?: null; host: members.Host.$Shape; invitations?: null; floor?: null }|{ what?: "invitations"; admin?: null; host?: null; invitations: members.Invitations.$Shape; floor?: null }|{ what?: "floor"; admin?: null; host?: null; invitations?: null; floor: members.Floor.$Shape })
        );
    }

    interface IAdmin extends members.Admin.$Properties {
    }

    class Admin {
        constructor(properties?: members.Admin.$Properties);
        $unknowns?: Uint8Array[];
        key: Uint8Array;
        dismissed: boolean;
        name: string;
        at: number;
        since: number;
        static encode(message: members.Admin.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): members.Admin & members.Admin.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Admin {
        interface $Properties {
            key?: (Uint8Array|null);
            dismissed?: (boolean|null);
            name?: (string|null);
            at?: (number|null);
            since?: (number|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = members.Admin.$Properties;
    }

    interface IHost extends members.Host.$Properties {
    }

    class Host {
        constructor(properties?: members.Host.$Properties);
        $unknowns?: Uint8Array[];
        key: Uint8Array;
        ejected: boolean;
        name: string;
        at: number;
        releaseSeconds: number;
        invitation: Uint8Array;
        terms?: (members.Terms.$Properties|null);
        keepsToken: boolean;
        renames: number;
        revision: number;
        termsUnknown: boolean;
        sequence: number;
        left: boolean;
        pinned: boolean;
        basis?: (members.Basis.$Properties|null);
        static encode(message: members.Host.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): members.Host & members.Host.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Host {
        interface $Properties {
            key?: (Uint8Array|null);
            ejected?: (boolean|null);
            name?: (string|null);
            at?: (number|null);
            releaseSeconds?: (number|null);
            invitation?: (Uint8Array|null);
            terms?: (members.Terms.$Properties|null);
            keepsToken?: (boolean|null);
            renames?: (number|null);
            revision?: (number|null);
            termsUnknown?: (boolean|null);
            sequence?: (number|null);
            left?: (boolean|null);
            pinned?: (boolean|null);
            basis?: (members.Basis.$Properties|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = members.Host.$Properties;
    }

    interface IBasis extends members.Basis.$Properties {
    }

    class Basis {
        constructor(properties?: members.Basis.$Properties);
        $unknowns?: Uint8Array[];
        author: Uint8Array;
        version: number;
        static encode(message: members.Basis.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): members.Basis & members.Basis.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Basis {
        interface $Properties {
            author?: (Uint8Array|null);
            version?: (number|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = members.Basis.$Properties;
    }

    interface IFloor extends members.Floor.$Properties {
    }

    class Floor {
        constructor(properties?: members.Floor.$Properties);
        $unknowns?: Uint8Array[];
        below: number;
        kept: number[];
        static encode(message: members.Floor.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): members.Floor & members.Floor.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Floor {
        interface $Properties {
            below?: (number|null);
            kept?: (number[]|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = members.Floor.$Properties;
    }

    interface ITerms extends members.Terms.$Properties {
    }

    class Terms {
        constructor(properties?: members.Terms.$Properties);
        $unknowns?: Uint8Array[];
        confined: boolean;
        networks: members.Network.$Properties[];
        ephemeralSeconds: number;
        cluster: string;
        level: number;
        static encode(message: members.Terms.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): members.Terms & members.Terms.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Terms {
        interface $Properties {
            confined?: (boolean|null);
            networks?: (members.Network.$Properties[]|null);
            ephemeralSeconds?: (number|null);
            cluster?: (string|null);
            level?: (number|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = members.Terms.$Properties;
    }

    interface INetwork extends members.Network.$Properties {
    }

    class Network {
        constructor(properties?: members.Network.$Properties);
        $unknowns?: Uint8Array[];
        name: string;
        number: number;
        address: number;
        prefixLength: number;
        static encode(message: members.Network.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): members.Network & members.Network.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Network {
        interface $Properties {
            name?: (string|null);
            number?: (number|null);
            address?: (number|null);
            prefixLength?: (number|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = members.Network.$Properties;
    }

    interface IInvitations extends members.Invitations.$Properties {
    }

    class Invitations {
        constructor(properties?: members.Invitations.$Properties);
        $unknowns?: Uint8Array[];
        open: members.Invitation.$Properties[];
        cancelled: members.Invitation.$Properties[];
        static encode(message: members.Invitations.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): members.Invitations & members.Invitations.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Invitations {
        interface $Properties {
            open?: (members.Invitation.$Properties[]|null);
            cancelled?: (members.Invitation.$Properties[]|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = members.Invitations.$Properties;
    }

    interface IInvitation extends members.Invitation.$Properties {
    }

    class Invitation {
        constructor(properties?: members.Invitation.$Properties);
        $unknowns?: Uint8Array[];
        key: Uint8Array;
        uses: number;
        expires: number;
        terms?: (members.Terms.$Properties|null);
        static encode(message: members.Invitation.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): members.Invitation & members.Invitation.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Invitation {
        interface $Properties {
            key?: (Uint8Array|null);
            uses?: (number|null);
            expires?: (number|null);
            terms?: (members.Terms.$Properties|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = members.Invitation.$Properties;
    }

    interface ICredentials extends members.Credentials.$Properties {
    }

    class Credentials {
        constructor(properties?: members.Credentials.$Properties);
        $unknowns?: Uint8Array[];
        records: Uint8Array;
        invitation: Uint8Array;
        signature: Uint8Array;
        notice?: (members.Notice.$Properties|null);
        time?: (members.JoinTime.$Properties|null);
        challenge: Uint8Array;
        static encode(message: members.Credentials.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): members.Credentials & members.Credentials.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Credentials {
        interface $Properties {
            records?: (Uint8Array|null);
            invitation?: (Uint8Array|null);
            signature?: (Uint8Array|null);
            notice?: (members.Notice.$Properties|null);
            time?: (members.JoinTime.$Properties|null);
            challenge?: (Uint8Array|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = members.Credentials.$Properties;
    }

    interface IJoinTime extends members.JoinTime.$Properties {
    }

    class JoinTime {
        constructor(properties?: members.JoinTime.$Properties);
        $unknowns?: Uint8Array[];
        seconds: number;
        signature: Uint8Array;
        challenge: Uint8Array;
        static encode(message: members.JoinTime.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): members.JoinTime & members.JoinTime.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace JoinTime {
        interface $Properties {
            seconds?: (number|null);
            signature?: (Uint8Array|null);
            challenge?: (Uint8Array|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = members.JoinTime.$Properties;
    }

    interface INotice extends members.Notice.$Properties {
    }

    class Notice {
        constructor(properties?: members.Notice.$Properties);
        $unknowns?: Uint8Array[];
        sequence: number;
        leaves: boolean;
        signature: Uint8Array;
        static encode(message: members.Notice.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): members.Notice & members.Notice.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Notice {
        interface $Properties {
            sequence?: (number|null);
            leaves?: (boolean|null);
            signature?: (Uint8Array|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = members.Notice.$Properties;
    }

    interface IAdmissionRequest extends members.AdmissionRequest.$Properties {
    }

    class AdmissionRequest {
        constructor(properties?: members.AdmissionRequest.$Properties);
        $unknowns?: Uint8Array[];
        key: Uint8Array;
        name: string;
        invitation: Uint8Array;
        signature: Uint8Array;
        ejects: boolean;
        notice?: (members.Notice.$Properties|null);
        time?: (members.JoinTime.$Properties|null);
        static encode(message: members.AdmissionRequest.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): members.AdmissionRequest & members.AdmissionRequest.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace AdmissionRequest {
        interface $Properties {
            key?: (Uint8Array|null);
            name?: (string|null);
            invitation?: (Uint8Array|null);
            signature?: (Uint8Array|null);
            ejects?: (boolean|null);
            notice?: (members.Notice.$Properties|null);
            time?: (members.JoinTime.$Properties|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = members.AdmissionRequest.$Properties;
    }

    interface IToken extends members.Token.$Properties {
    }

    class Token {
        constructor(properties?: members.Token.$Properties);
        $unknowns?: Uint8Array[];
        recoveryKey: Uint8Array;
        secret: Uint8Array;
        addresses: string[];
        address: number;
        prefixLength: number;
        cluster: string;
        static encode(message: members.Token.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): members.Token & members.Token.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Token {
        interface $Properties {
            recoveryKey?: (Uint8Array|null);
            secret?: (Uint8Array|null);
            addresses?: (string[]|null);
            address?: (number|null);
            prefixLength?: (number|null);
            cluster?: (string|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = members.Token.$Properties;
    }

    interface IFoundingReport extends members.FoundingReport.$Properties {
    }

    class FoundingReport {
        constructor(properties?: members.FoundingReport.$Properties);
        $unknowns?: Uint8Array[];
        members: Uint8Array;
        silent: string[];
        answered: string[];
        address: number;
        prefixLength: number;
        static encode(message: members.FoundingReport.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): members.FoundingReport & members.FoundingReport.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace FoundingReport {
        interface $Properties {
            members?: (Uint8Array|null);
            silent?: (string[]|null);
            answered?: (string[]|null);
            address?: (number|null);
            prefixLength?: (number|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = members.FoundingReport.$Properties;
    }

    interface IPreparedAdmin extends members.PreparedAdmin.$Properties {
    }

    class PreparedAdmin {
        constructor(properties?: members.PreparedAdmin.$Properties);
        $unknowns?: Uint8Array[];
        seed: Uint8Array;
        recoveryKey: Uint8Array;
        addresses: string[];
        memberRecords: Uint8Array;
        genesis: Uint8Array;
        ringRecords: Uint8Array;
        preparedAt: number;
        static encode(message: members.PreparedAdmin.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): members.PreparedAdmin & members.PreparedAdmin.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace PreparedAdmin {
        interface $Properties {
            seed?: (Uint8Array|null);
            recoveryKey?: (Uint8Array|null);
            addresses?: (string[]|null);
            memberRecords?: (Uint8Array|null);
            genesis?: (Uint8Array|null);
            ringRecords?: (Uint8Array|null);
            preparedAt?: (number|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = members.PreparedAdmin.$Properties;
    }
}
