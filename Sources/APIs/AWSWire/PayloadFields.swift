import EventModel
import SansIO

/// The request fields of an operation that may hold any text. All other names and values are limited by `CombiningMarks`.
///
/// Code must treat a payload as bytes: even `== ""` or `hasPrefix` can take seconds.
final class PayloadFields: Sendable {
    private struct Child: Sendable {
        let name: String
        let fields: PayloadFields
    }

    /// Field names joined by dots, by operation. `*` stands for every key of a map; a list needs no step.
    private static let paths: [String: [String]] = [
        "CreateFunction": ["Code.ZipFile"],
        "CreateSchedule": ["Target.Input"],
        "Invoke": ["Payload"],
        "PutEvents": ["Entries.Detail"],
        "PutLogEvents": ["logEvents.message"],
        "PutPartnerEvents": ["Entries.Detail"],
        "PutRawEvents": ["Entries.Data"],
        "PutTargets": ["Targets.Input"],
        "ReportInvocation": ["Answer", "Error"],
        "ReportResult": ["Result", "ResultBase64"],
        "SendMessage": ["MessageBody", "MessageAttributes.*.StringValue"],
        "SendMessageBatch": ["Entries.MessageBody", "Entries.MessageAttributes.*.StringValue"],
        "TestEventPattern": ["Event"],
        "TestEvents": ["events"],
        "TestPattern": ["events"],
        "TestTransformer": ["event", "target.Input"],
        "UpdateFunctionCode": ["ZipFile"],
        "UpdateSchedule": ["Target.Input"],
        "WriteFunctionOutput": ["Lines.Text"],
    ]

    /// Empty for a payload itself.
    private let children: [Child]

    /// Nil for an operation without payloads.
    static func of(_ operation: String) -> PayloadFields? {
        paths[operation].map { PayloadFields($0.map { $0.split(separator: ".")[...] }) }
    }

    private init(_ paths: [ArraySlice<Substring>]) {
        children = Set(paths.compactMap(\.first)).sorted().map { (name: Substring) -> Child in
            Child(name: String(name), fields: PayloadFields(paths.filter { $0.first == name }.map { $0.dropFirst() }))
        }
    }

    fileprivate func child(_ key: String) -> PayloadFields? {
        for child in children where child.name == "*" || child.name.utf8.count == key.utf8.count && child.name == key {
            return child.fields
        }
        return nil
    }

    /// Checks a value, whose innermost field is `name`. A string may be a JSON document, such as a policy, that is parsed later.
    fileprivate static func check(_ value: JSONValue, name: String, except payloads: PayloadFields?) throws(AWSError) {
        switch value {
        case .null, .bool, .number: break
        case .string(let text):
            guard payloads?.children.isEmpty != true, text.utf8.count > CombiningMarks.safeBytes else { return }
            if CombiningMarks.exceedLimit(inJSON: text.utf8.span) { throw .excessMarks(inField: name) }
        case .array(let elements):
            for element in elements { try check(element, name: name, except: payloads) }
        case .object(let object):
            for member in object.members {
                if CombiningMarks.exceedLimit(in: member.key) { throw .excessMarksInName }
                try check(member.value, name: member.key, except: payloads?.child(member.key))
            }
        }
    }
}

extension ServiceOperation {
    /// Refuses input that would be slow to compare or hash. Call it before an ``APICall`` is made, and after the nesting is limited.
    @inline(__always)
    package func checkText(of input: JSONObject) throws(AWSError) {
        try PayloadFields.check(.object(input), name: "", except: payloads)
    }

    /// Whether a field at the top of a request is a payload, or has one.
    package func hasPayload(in field: String) -> Bool { payloads?.child(field) != nil }
}

extension AWSError {
    package static var excessMarksInName: AWSError { .validation("The name of a field has \(CombiningMarks.excess).") }

    package static func excessMarks(inField name: String) -> AWSError {
        .validation("The field \(String(name.unicodeScalars.prefix(100))) has \(CombiningMarks.excess).")
    }
}
