import EventModel
import SansIO

/// The responses of the query protocol for clients that ask for JSON (spec: control §13.1).
enum QueryJSON {
    static func document(_ output: JSONObject?, of call: NamedOperation, requestID: String) -> JSONObject {
        var response = JSONObject()
        response["\(call.name)Result"] = output.map { value(.object($0), .structure(call.operation.output)) }
        response["ResponseMetadata"] = .object(["RequestId": .string(requestID)])
        return ["\(call.name)Response": .object(response)]
    }

    static func document(_ error: AWSError, requestID: String) -> JSONObject {
        let fields: JSONObject = [
            "Code": .string(error.kind.queryCode), "Message": .string(error.kind.queryMessage ?? error.message),
            "Type": .string(error.kind.fault.rawValue),
        ]
        return ["Error": .object(fields), "RequestId": .string(requestID)]
    }

    /// Maps become lists of pairs. Absent lists and maps are null, because clients index them without checking.
    private static func value(_ given: JSONValue, _ shape: WireShape) -> JSONValue {
        switch (given, shape) {
        case (.array(let elements), .list(let element, _)): return .array(elements.map { value($0, element) })
        case (.object(let map), .map(let element, let keyName, let valueName, _)):
            return .array(map.members.map { .object([keyName: .string($0.key), valueName: value($0.value, element)]) })
        case (.object(var object), .structure(let fields)):
            for field in fields {
                let converted = value(object[field.name] ?? .null, field.shape)
                object[field.name] = nil
                object.put(field.queryJSONName ?? field.name, converted)
            }
            return .object(object)
        default: return given
        }
    }
}

extension HTTPRequest {
    /// Whether the first media type in `Accept` is JSON.
    var prefersJSON: Bool {
        header("accept")?.prefix { $0 != "," && $0 != ";" && $0 != " " }.lowercased() == "application/json"
    }
}
