// Generated from gossip/survey/wire.proto by base/generate-wire.sh. Do not edit.
import * as $protobuf from "protobufjs";
import Long = require("long");

export namespace weave_survey {

    interface IMessage extends weave_survey.Message.$Properties {
    }

    class Message {
        constructor(properties?: weave_survey.Message.$Properties);
        $unknowns?: Uint8Array[];
        query?: (weave_survey.Query.$Properties|null);
        answer?: (weave_survey.Answer.$Properties|null);
        pageQuery?: (weave_survey.PageQuery.$Properties|null);
        pageAnswer?: (weave_survey.PageAnswer.$Properties|null);
        probe?: (weave_survey.Probe.$Properties|null);
        settingsQuery?: (weave_survey.Query.$Properties|null);
        settingsAnswer?: (weave_survey.PageAnswer.$Properties|null);
        appliedQuery?: (weave_survey.AppliedQuery.$Properties|null);
        appliedAnswer?: (weave_survey.AppliedAnswer.$Properties|null);
        labelsQuery?: (weave_survey.LabelsQuery.$Properties|null);
        labelsAnswer?: (weave_survey.PageAnswer.$Properties|null);
        factsQuery?: (weave_survey.PageQuery.$Properties|null);
        factsAnswer?: (weave_survey.PageAnswer.$Properties|null);
        static encode(message: weave_survey.Message.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): weave_survey.Message & weave_survey.Message.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Message {
        interface $Properties {
            query?: (weave_survey.Query.$Properties|null);
            answer?: (weave_survey.Answer.$Properties|null);
            pageQuery?: (weave_survey.PageQuery.$Properties|null);
            pageAnswer?: (weave_survey.PageAnswer.$Properties|null);
            probe?: (weave_survey.Probe.$Properties|null);
            settingsQuery?: (weave_survey.Query.$Properties|null);
            settingsAnswer?: (weave_survey.PageAnswer.$Properties|null);
            appliedQuery?: (weave_survey.AppliedQuery.$Properties|null);
            appliedAnswer?: (weave_survey.AppliedAnswer.$Properties|null);
            labelsQuery?: (weave_survey.LabelsQuery.$Properties|null);
            labelsAnswer?: (weave_survey.PageAnswer.$Properties|null);
            factsQuery?: (weave_survey.PageQuery.$Properties|null);
            factsAnswer?: (weave_survey.PageAnswer.$Properties|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = weave_survey.Message.$Properties;
    }

    interface ILabelsQuery extends weave_survey.LabelsQuery.$Properties {
    }

    class LabelsQuery {
        constructor(properties?: weave_survey.LabelsQuery.$Properties);
        $unknowns?: Uint8Array[];
        nonce: Uint8Array;
        key: Uint8Array;
        ids: string[];
        static encode(message: weave_survey.LabelsQuery.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): weave_survey.LabelsQuery & weave_survey.LabelsQuery.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace LabelsQuery {
        interface $Properties {
            nonce?: (Uint8Array|null);
            key?: (Uint8Array|null);
            ids?: (string[]|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = weave_survey.LabelsQuery.$Properties;
    }

    interface IAppliedQuery extends weave_survey.AppliedQuery.$Properties {
    }

    class AppliedQuery {
        constructor(properties?: weave_survey.AppliedQuery.$Properties);
        $unknowns?: Uint8Array[];
        nonce: Uint8Array;
        key: Uint8Array;
        records: weave_survey.RecordVersion.$Properties[];
        restriction: string;
        isComplete: boolean;
        static encode(message: weave_survey.AppliedQuery.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): weave_survey.AppliedQuery & weave_survey.AppliedQuery.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace AppliedQuery {
        interface $Properties {
            nonce?: (Uint8Array|null);
            key?: (Uint8Array|null);
            records?: (weave_survey.RecordVersion.$Properties[]|null);
            restriction?: (string|null);
            isComplete?: (boolean|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = weave_survey.AppliedQuery.$Properties;
    }

    interface IRecordVersion extends weave_survey.RecordVersion.$Properties {
    }

    class RecordVersion {
        constructor(properties?: weave_survey.RecordVersion.$Properties);
        $unknowns?: Uint8Array[];
        set: string;
        key: string;
        epoch: number;
        version: number;
        static encode(message: weave_survey.RecordVersion.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): weave_survey.RecordVersion & weave_survey.RecordVersion.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace RecordVersion {
        interface $Properties {
            set?: (string|null);
            key?: (string|null);
            epoch?: (number|null);
            version?: (number|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = weave_survey.RecordVersion.$Properties;
    }

    interface IAppliedAnswer extends weave_survey.AppliedAnswer.$Properties {
    }

    class AppliedAnswer {
        constructor(properties?: weave_survey.AppliedAnswer.$Properties);
        $unknowns?: Uint8Array[];
        nonce: Uint8Array;
        state: string;
        key: Uint8Array;
        reasons: Uint8Array;
        cause: string;
        static encode(message: weave_survey.AppliedAnswer.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): weave_survey.AppliedAnswer & weave_survey.AppliedAnswer.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace AppliedAnswer {
        interface $Properties {
            nonce?: (Uint8Array|null);
            state?: (string|null);
            key?: (Uint8Array|null);
            reasons?: (Uint8Array|null);
            cause?: (string|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = weave_survey.AppliedAnswer.$Properties;
    }

    interface IReasons extends weave_survey.Reasons.$Properties {
    }

    class Reasons {
        constructor(properties?: weave_survey.Reasons.$Properties);
        $unknowns?: Uint8Array[];
        reasons: string[];
        static encode(message: weave_survey.Reasons.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): weave_survey.Reasons & weave_survey.Reasons.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Reasons {
        interface $Properties {
            reasons?: (string[]|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = weave_survey.Reasons.$Properties;
    }

    interface IQuery extends weave_survey.Query.$Properties {
    }

    class Query {
        constructor(properties?: weave_survey.Query.$Properties);
        $unknowns?: Uint8Array[];
        nonce: Uint8Array;
        key: Uint8Array;
        static encode(message: weave_survey.Query.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): weave_survey.Query & weave_survey.Query.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Query {
        interface $Properties {
            nonce?: (Uint8Array|null);
            key?: (Uint8Array|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = weave_survey.Query.$Properties;
    }

    interface IAnswer extends weave_survey.Answer.$Properties {
    }

    class Answer {
        constructor(properties?: weave_survey.Answer.$Properties);
        $unknowns?: Uint8Array[];
        nonce: Uint8Array;
        description: Uint8Array;
        key: Uint8Array;
        static encode(message: weave_survey.Answer.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): weave_survey.Answer & weave_survey.Answer.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Answer {
        interface $Properties {
            nonce?: (Uint8Array|null);
            description?: (Uint8Array|null);
            key?: (Uint8Array|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = weave_survey.Answer.$Properties;
    }

    interface IPageQuery extends weave_survey.PageQuery.$Properties {
    }

    class PageQuery {
        constructor(properties?: weave_survey.PageQuery.$Properties);
        $unknowns?: Uint8Array[];
        nonce: Uint8Array;
        key: Uint8Array;
        after: string;
        static encode(message: weave_survey.PageQuery.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): weave_survey.PageQuery & weave_survey.PageQuery.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace PageQuery {
        interface $Properties {
            nonce?: (Uint8Array|null);
            key?: (Uint8Array|null);
            after?: (string|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = weave_survey.PageQuery.$Properties;
    }

    interface IPageAnswer extends weave_survey.PageAnswer.$Properties {
    }

    class PageAnswer {
        constructor(properties?: weave_survey.PageAnswer.$Properties);
        $unknowns?: Uint8Array[];
        nonce: Uint8Array;
        key: Uint8Array;
        page: Uint8Array;
        static encode(message: weave_survey.PageAnswer.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): weave_survey.PageAnswer & weave_survey.PageAnswer.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace PageAnswer {
        interface $Properties {
            nonce?: (Uint8Array|null);
            key?: (Uint8Array|null);
            page?: (Uint8Array|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = weave_survey.PageAnswer.$Properties;
    }

    interface IProbe extends weave_survey.Probe.$Properties {
    }

    class Probe {
        constructor(properties?: weave_survey.Probe.$Properties);
        $unknowns?: Uint8Array[];
        from: string;
        to: string;
        protocol: string;
        port: number;
        static encode(message: weave_survey.Probe.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): weave_survey.Probe & weave_survey.Probe.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Probe {
        interface $Properties {
            from?: (string|null);
            to?: (string|null);
            protocol?: (string|null);
            port?: (number|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = weave_survey.Probe.$Properties;
    }

    interface IDescription extends weave_survey.Description.$Properties {
    }

    class Description {
        constructor(properties?: weave_survey.Description.$Properties);
        $unknowns?: Uint8Array[];
        version: string;
        cutOff: weave_survey.CutOff.$Properties[];
        paths: weave_survey.Path.$Properties[];
        warnings: string[];
        address?: (number|null);
        behindNat: boolean;
        flows: weave_survey.Flow.$Properties[];
        exposed: boolean;
        ready: boolean;
        traffic: weave_survey.Traffic.$Properties[];
        published: weave_survey.Port.$Properties[];
        warningCounts: weave_survey.WarningCount.$Properties[];
        static encode(message: weave_survey.Description.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): weave_survey.Description & weave_survey.Description.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Description {
        interface $Properties {
            version?: (string|null);
            cutOff?: (weave_survey.CutOff.$Properties[]|null);
            paths?: (weave_survey.Path.$Properties[]|null);
            warnings?: (string[]|null);
            address?: (number|null);
            behindNat?: (boolean|null);
            flows?: (weave_survey.Flow.$Properties[]|null);
            exposed?: (boolean|null);
            ready?: (boolean|null);
            traffic?: (weave_survey.Traffic.$Properties[]|null);
            published?: (weave_survey.Port.$Properties[]|null);
            warningCounts?: (weave_survey.WarningCount.$Properties[]|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = weave_survey.Description.$Properties;
    }

    interface IWarningCount extends weave_survey.WarningCount.$Properties {
    }

    class WarningCount {
        constructor(properties?: weave_survey.WarningCount.$Properties);
        $unknowns?: Uint8Array[];
        kind: string;
        count: number;
        static encode(message: weave_survey.WarningCount.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): weave_survey.WarningCount & weave_survey.WarningCount.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace WarningCount {
        interface $Properties {
            kind?: (string|null);
            count?: (number|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = weave_survey.WarningCount.$Properties;
    }

    interface IPort extends weave_survey.Port.$Properties {
    }

    class Port {
        constructor(properties?: weave_survey.Port.$Properties);
        $unknowns?: Uint8Array[];
        address?: (string|null);
        hostPorts: string;
        ports: string;
        name: string;
        target?: (string|null);
        dead: boolean;
        static encode(message: weave_survey.Port.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): weave_survey.Port & weave_survey.Port.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Port {
        interface $Properties {
            address?: (string|null);
            hostPorts?: (string|null);
            ports?: (string|null);
            name?: (string|null);
            target?: (string|null);
            dead?: (boolean|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = weave_survey.Port.$Properties;
    }

    interface ITraffic extends weave_survey.Traffic.$Properties {
    }

    class Traffic {
        constructor(properties?: weave_survey.Traffic.$Properties);
        $unknowns?: Uint8Array[];
        id: string;
        bytesIn: number;
        bytesOut: number;
        static encode(message: weave_survey.Traffic.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): weave_survey.Traffic & weave_survey.Traffic.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Traffic {
        interface $Properties {
            id?: (string|null);
            bytesIn?: (number|null);
            bytesOut?: (number|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = weave_survey.Traffic.$Properties;
    }

    interface IFlow extends weave_survey.Flow.$Properties {
    }

    class Flow {
        constructor(properties?: weave_survey.Flow.$Properties);
        $unknowns?: Uint8Array[];
        from?: (weave_survey.FlowEnd.$Properties|null);
        to?: (weave_survey.FlowEnd.$Properties|null);
        protocol: string;
        port?: (number|null);
        bytesOut: number;
        bytesIn: number;
        lastMs: number;
        verdict: string;
        policies: string[];
        reason: string;
        static encode(message: weave_survey.Flow.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): weave_survey.Flow & weave_survey.Flow.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Flow {
        interface $Properties {
            from?: (weave_survey.FlowEnd.$Properties|null);
            to?: (weave_survey.FlowEnd.$Properties|null);
            protocol?: (string|null);
            port?: (number|null);
            bytesOut?: (number|null);
            bytesIn?: (number|null);
            lastMs?: (number|null);
            verdict?: (string|null);
            policies?: (string[]|null);
            reason?: (string|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = weave_survey.Flow.$Properties;
    }

    interface IFlowEnd extends weave_survey.FlowEnd.$Properties {
    }

    class FlowEnd {
        constructor(properties?: weave_survey.FlowEnd.$Properties);
        $unknowns?: Uint8Array[];
        address?: (string|null);
        name?: (string|null);
        host?: (string|null);
        type: string;
        workload?: (weave_survey.Workload.$Properties|null);
        static encode(message: weave_survey.FlowEnd.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): weave_survey.FlowEnd & weave_survey.FlowEnd.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace FlowEnd {
        interface $Properties {
            address?: (string|null);
            name?: (string|null);
            host?: (string|null);
            type?: (string|null);
            workload?: (weave_survey.Workload.$Properties|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = weave_survey.FlowEnd.$Properties;
    }

    interface IWorkload extends weave_survey.Workload.$Properties {
    }

    class Workload {
        constructor(properties?: weave_survey.Workload.$Properties);
        $unknowns?: Uint8Array[];
        kind: string;
        project: string;
        service: string;
        static encode(message: weave_survey.Workload.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): weave_survey.Workload & weave_survey.Workload.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Workload {
        interface $Properties {
            kind?: (string|null);
            project?: (string|null);
            service?: (string|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = weave_survey.Workload.$Properties;
    }

    interface ICutOff extends weave_survey.CutOff.$Properties {
    }

    class CutOff {
        constructor(properties?: weave_survey.CutOff.$Properties);
        $unknowns?: Uint8Array[];
        address: string;
        reason: string;
        static encode(message: weave_survey.CutOff.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): weave_survey.CutOff & weave_survey.CutOff.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace CutOff {
        interface $Properties {
            address?: (string|null);
            reason?: (string|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = weave_survey.CutOff.$Properties;
    }

    interface IPath extends weave_survey.Path.$Properties {
    }

    class Path {
        constructor(properties?: weave_survey.Path.$Properties);
        $unknowns?: Uint8Array[];
        to: string;
        path: string;
        via: string;
        why: string;
        rttMicros?: (number|null);
        loss?: (number|null);
        encrypted: boolean;
        endpoint?: (string|null);
        interface?: (string|null);
        static encode(message: weave_survey.Path.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
        static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): weave_survey.Path & weave_survey.Path.$Shape;
        static getTypeUrl(prefix?: string): string;
    }

    namespace Path {
        interface $Properties {
            to?: (string|null);
            path?: (string|null);
            via?: (string|null);
            why?: (string|null);
            rttMicros?: (number|null);
            loss?: (number|null);
            encrypted?: (boolean|null);
            endpoint?: (string|null);
            "interface"?: (string|null);
            $unknowns?: Uint8Array[];
        }
        type $Shape = weave_survey.Path.$Properties;
    }
}
