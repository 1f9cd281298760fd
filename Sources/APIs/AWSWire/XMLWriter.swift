import EventModel

/// Writes the XML answers of the query protocol (spec: control §1.5).
struct XMLWriter {
    private(set) var bytes: [UInt8] = []

    /// Appends the answer to a call that succeeded. Operations without output have no result element.
    mutating func append(_ output: JSONObject?, of call: NamedOperation, namespace: String, requestID: String) {
        document("\(call.name)Response", namespace) { xml in
            if let output {
                xml.element("\(call.name)Result") { $0.append(output, call.operation.output) }
            }
            xml.element("ResponseMetadata") { $0.append(requestID, as: "RequestId") }
        }
    }

    /// Appends the answer to a call that failed.
    mutating func append(_ error: AWSError, in query: QueryProtocol, requestID: String) {
        document("ErrorResponse", query.namespace) { xml in
            xml.element("Error") { xml in
                xml.append(error.kind.fault.rawValue, as: "Type")
                xml.append(error.kind.queryCode, as: "Code")
                xml.append(error.kind.queryMessage ?? error.message, as: "Message")
                if query.hasErrorDetail { xml.append("", as: "Detail") }
            }
            xml.append(requestID, as: "RequestId")
        }
    }

    /// Appends the refusal of a call to a service whose errors look different.
    mutating func append(_ error: AWSError, as form: ForeignProtocol, requestID: String) {
        let content = { (xml: inout XMLWriter) in
            xml.append(error.kind.queryCode, as: "Code")
            xml.append(error.message, as: "Message")
        }
        guard form == .ec2 else {
            return document("Error", "") { xml in
                content(&xml)
                xml.append(requestID, as: "RequestId")
            }
        }
        document("Response", "") { xml in
            xml.element("Errors") { $0.element("Error", content) }
            xml.append(requestID, as: "RequestID")
        }
    }

    private mutating func document(_ name: String, _ namespace: String, _ content: (inout XMLWriter) -> Void) {
        bytes.append(contentsOf: "<\(name)".utf8)
        if !namespace.isEmpty { bytes.append(contentsOf: " xmlns=\"\(namespace)\"".utf8) }
        bytes.append(UInt8(ascii: ">"))
        content(&self)
        bytes.append(contentsOf: "</\(name)>".utf8)
    }

    private mutating func element(_ name: String, _ content: (inout XMLWriter) -> Void) {
        bytes.append(contentsOf: "<\(name)>".utf8)
        let start = bytes.count
        content(&self)
        guard bytes.count > start else { return bytes.insert(UInt8(ascii: "/"), at: start - 1) }
        bytes.append(contentsOf: "</\(name)>".utf8)
    }

    private mutating func append(_ object: JSONObject, _ shapes: [WireMember]) {
        for member in object.members {
            let described = shapes.first { $0.name == member.key }
            append(member.value, as: described?.wireName ?? member.key, described?.shape ?? .text)
        }
    }

    private mutating func append(_ value: JSONValue, as name: String, _ shape: WireShape) {
        switch (value, shape) {
        case (.null, _): return
        case (.array(let elements), .list(let element, let isFlattened)):
            guard isFlattened else {
                return self.element(name) { xml in for value in elements { xml.append(value, as: "member", element) } }
            }
            for value in elements { append(value, as: name, element) }
        case (.object(let object), .map(let element, let key, let value, let isFlattened)):
            let entries = { (xml: inout XMLWriter, name: String) in
                for member in object.members {
                    xml.element(name) { xml in
                        xml.append(member.key, as: key)
                        xml.append(member.value, as: value, element)
                    }
                }
            }
            guard isFlattened else { return self.element(name) { entries(&$0, "entry") } }
            entries(&self, name)
        case (.number, .time):
            append(CivilTime(seconds: value.integer ?? 0).iso8601, as: name)
        case (.object(let object), .structure(let members)): element(name) { $0.append(object, members) }
        default: append(value.string ?? value.text, as: name)
        }
    }

    private mutating func append(_ text: String, as name: String) {
        element(name) { $0.append(text: text) }
    }

    /// Characters that XML 1.0 cannot hold become U+FFFD. A carriage return is escaped, because readers take a plain one for
    /// a line feed.
    private mutating func append(text: String) {
        for scalar in text.unicodeScalars {
            switch scalar.value {
            case 0x26: bytes.append(contentsOf: "&amp;".utf8)
            case 0x3C: bytes.append(contentsOf: "&lt;".utf8)
            case 0x3E: bytes.append(contentsOf: "&gt;".utf8)
            case 0x22: bytes.append(contentsOf: "&quot;".utf8)
            case 0x0D: bytes.append(contentsOf: "&#xD;".utf8)
            case 0x09, 0x0A, 0x20..<0x80: bytes.append(UInt8(truncatingIfNeeded: scalar.value))
            case 0..<0x20, 0xFFFE, 0xFFFF: bytes.append(contentsOf: "\u{FFFD}".utf8)
            default: bytes.append(contentsOf: UTF8.encode(scalar) ?? UTF8.encodedReplacementCharacter)
            }
        }
    }
}
