import EventModel
import Router
import SansIO

/// Whose spans they are, and their form in OTLP: `ExportTraceServiceRequest` as JSON.
package struct SpanResource: Sendable {
    /// `service.name`
    var service: String
    var cell: String
    var node: String

    package init(service: String, cell: String, node: String) {
        self.service = service
        self.cell = cell
        self.node = node
    }

    /// The request with these spans.
    func json(_ spans: [Span]) -> [UInt8] {
        let resource: JSONObject = [
            "attributes": .array([
                Self.attribute("service.name", service), Self.attribute("service.namespace", cell),
                Self.attribute("service.instance.id", node),
            ])
        ]
        let scope: JSONObject = [
            "scope": .object(["name": "busbar"]), "spans": .array(spans.map { .object(Self.json($0)) }),
        ]
        let all: JSONObject = ["resource": .object(resource), "scopeSpans": .array([.object(scope)])]
        return JSONValue.object(["resourceSpans": .array([.object(all)])]).bytes
    }

    private static func json(_ span: Span) -> JSONObject {
        var object: JSONObject = [
            "traceId": .string(span.trace.traceID), "spanId": .string(Hexadecimal.text(span.id)),
            "name": .string(span.name), "kind": .integer(span.kind.rawValue),
            "startTimeUnixNano": .string(String(span.start)), "endTimeUnixNano": .string(String(span.end)),
            "flags": 1,
            "attributes": .array(
                span.attributes.map { fact in
                    switch fact.value {
                    case .text(let text): attribute(fact.name, text)
                    case .number(let number):
                        .object([
                            "key": .string(fact.name), "value": .object(["intValue": .string(String(number))]),
                        ])
                    }
                }
            ),
        ]
        if span.trace.parent != 0 { object["parentSpanId"] = .string(Hexadecimal.text(span.trace.parent)) }
        if let failure = span.failure {
            object["status"] = .object(["code": 2, "message": .string(String(failure.prefix(1_024)))])
        }
        return object
    }

    private static func attribute(_ name: String, _ text: String) -> JSONValue {
        .object(["key": .string(name), "value": .object(["stringValue": .string(text)])])
    }
}
